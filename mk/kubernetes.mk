##@ Kubernetes

# Where test/e2e/kubernetes/node keeps its programs and data.
KUBERNETES ?= $(CURDIR)/bin/kubernetes

.PHONY: kubernetes
kubernetes: ## Start a Kubernetes node on this machine, with the images (root; test/e2e/kubernetes/node/node --help).
	KUBERNETES="$(KUBERNETES)" test/e2e/kubernetes/node/node up

.PHONY: kubernetes-down
kubernetes-down: ## Remove it.
	KUBERNETES="$(KUBERNETES)" test/e2e/kubernetes/node/node down

.PHONY: test-kubernetes
test-kubernetes: build ## Test the charts on that node, or on that of KUBECONFIG: each main feature, and pods deleted, evicted, killed and upgraded; KUBERNETES_RATE=15 sets the runs a second, which otherwise follow from the speed of the machine.
	KUBECONFIG="$${KUBECONFIG:-$(KUBERNETES)/run/kubeconfig}" PATH="$(KUBERNETES)/bin:$$PATH" $(WITH_BINARY) BELFRY_TEST_KUBERNETES=1 \
	  $(GO) test -count=1 -p 1 -timeout 1h -v -skip '^TestUp$$' ./test/e2e/acceptance/ ./test/e2e/kubernetes/

.PHONY: test-kubernetes-jobs
test-kubernetes-jobs: build ## Run jobs as Kubernetes Jobs on that node, with workers killed and frozen; it needs Java and no images.
	KUBECONFIG="$(KUBERNETES)/run/kubeconfig" PATH="$(KUBERNETES)/bin:$$PATH" $(WITH_BINARY) BELFRY_TEST_KUBERNETES_JOBS=1 \
	  $(GO) test -count=1 -parallel 6 -timeout 20m -v ./test/e2e/kubernetes/jobs/
