// The API's page: Swagger UI with this server's OpenAPI document.
(async () => {
  "use strict";
  const theme = /(?:^|; )belfry_theme=(light|dark)/.exec(document.cookie)?.[1];
  const dark = theme ? theme === "dark" : matchMedia("(prefers-color-scheme: dark)").matches;
  document.documentElement.classList.toggle("dark-mode", dark);

  const spec = await (await fetch(document.querySelector("#document").href)).json();
  // All errors have the same body, so an operation shows them in one row.
  for (const { responses } of Object.values(spec.paths).flatMap(Object.values)) {
    const errors = Object.keys(responses).filter((status) => status >= 400);
    responses.default = { ...responses[errors[0]], description: "Errors: " + errors.map((status) => `${status} ${responses[status].description}`).join(", ") };
    errors.forEach((status) => delete responses[status]);
  }

  // Swagger UI's own layout has a second <main>, no <h2>, and a menu of servers without a label.
  const layout = ({ React: { createElement: h } }) => ({
    components: {
      Page: ({ getComponent }) => {
        const part = (name) => h(getComponent(name, true));
        return h("div", { className: "swagger-ui" }, part("SvgAssets"), part("InfoContainer"),
          h("div", { className: "bar" }, h("h2", null, "Operations"), part("AuthorizeBtnContainer")), part("operations"));
      },
    },
  });
  // Its parts lack some labels, repeat a landmark, and have boxes that keys cannot scroll.
  const viewer = document.querySelector("#viewer");
  new MutationObserver(() => {
    for (const field of viewer.querySelectorAll("[data-param-name] :is(input, select, textarea), .body-param__text")) {
      field.ariaLabel = field.closest("[data-param-name]")?.dataset.paramName ?? "Request body";
    }
    for (const table of viewer.querySelectorAll("table[role=region]")) table.removeAttribute("role");
    for (const box of viewer.querySelectorAll("pre.microlight")) box.tabIndex = 0;
  }).observe(viewer, { childList: true, subtree: true });

  SwaggerUIBundle({ spec, domNode: viewer, plugins: [layout], layout: "Page", syntaxHighlight: false, validatorUrl: null });
})();
