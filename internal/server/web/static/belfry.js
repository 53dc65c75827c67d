// The script of Belfry's pages: keys, the palette, countdowns, theme, live
// updates and the log. Pages work without it.
(() => {
  "use strict";
  const $ = (selector, within = document) => within.querySelector(selector);
  const $$ = (selector, within = document) => [...within.querySelectorAll(selector)];
  // The path under which the server is mounted, or "". Addresses in pages already have it.
  const base = new URL(document.currentScript.src).pathname.replace(/\/static\/[^/]+\/[^/]+$/, "");
  const cookie = (name, value) => { document.cookie = `${name}=${value}; path=${base}/; max-age=31536000; samesite=strict`; };
  const main = () => $("#main");

  // The reader's zone: the server renders times in it.
  const zone = Intl.DateTimeFormat().resolvedOptions().timeZone;
  if (zone && document.body.dataset.zone !== zone && !document.cookie.includes("belfry_zone=" + zone)) {
    cookie("belfry_zone", zone);
    addEventListener("load", () => setTimeout(refresh));
  }

  // Theme: auto, light, dark.
  function turnTheme() {
    const order = ["auto", "light", "dark"];
    const next = order[(order.indexOf(document.documentElement.dataset.theme) + 1) % order.length];
    document.documentElement.dataset.theme = next;
    cookie("belfry_theme", next);
    say("theme: " + next);
  }

  function say(text) {
    const note = document.createElement("div");
    note.className = "note";
    note.textContent = text;
    $("#toast").replaceChildren(note);
    setTimeout(() => note.remove(), 2500);
  }
  // A page that loads itself again keeps its message.
  $("#toast").insertAdjacentHTML("beforeend", sessionStorage.getItem("belfry-toast") ?? "");
  sessionStorage.removeItem("belfry-toast");
  // Only a short success goes away by itself. Any other message may have a command to copy.
  const success = $("#toast .ok");
  // The editor's text is saved, so Back shows the job as it is now.
  if (main().dataset.page === "job" && $("#toast .note:not(.bad)")) sessionStorage.removeItem(sessionStorage.getItem("belfry-saving"));
  sessionStorage.removeItem("belfry-saving");
  if (success && success.textContent.length < 100 && !$("details", success)) setTimeout(() => success.remove(), 8000);
  $("#toast .dismiss")?.addEventListener("click", (e) => {
    e.preventDefault();
    $("#toast").replaceChildren();
  });
  // What was just changed reaches the page's server within half a second.
  if ($("#toast .note:not(.bad)")) setTimeout(refresh, 500);

  // Countdowns. The words are those of clock.go.
  const two = (a, ua, b, ub) => b ? `${a} ${ua} ${b} ${ub}` : `${a} ${ua}`;
  function fine(s) {
    if (s < 60) return `${s} s`;
    if (s < 3600) return two(Math.floor(s / 60), "min", s % 60, "s");
    if (s < 172800) return two(Math.floor(s / 3600), "h", Math.floor(s % 3600 / 60), "min");
    return two(Math.floor(s / 86400), "d", Math.floor(s % 86400 / 3600), "h");
  }
  function coarse(s) {
    if (s < 60) return `${s} s`;
    if (s < 3600) return `${Math.floor(s / 60)} min`;
    if (s < 172800) return `${Math.floor(s / 3600)} h`;
    return `${Math.floor(s / 86400)} d`;
  }
  function relative(ms) {
    if (Math.abs(ms) < 1000) return "now";
    return ms < 0 ? coarse(Math.floor(-ms / 1000)) + " ago" : "in " + fine(Math.floor(ms / 1000));
  }
  function tick() {
    if (document.hidden || paused || away || $("#snapshot")) return;
    for (const e of $$("[data-since]")) e.textContent = fine(Math.max(0, Math.floor((Date.now() - Date.parse(e.dataset.since)) / 1000)));
    for (const e of $$("[data-rel]")) {
      const text = relative(Date.parse(e.dataset.at || e.dateTime) - Date.now());
      if (e.textContent !== text) e.textContent = text;
    }
  }
  setInterval(tick, 1000);

  // Live updates: the server says that the page is out of date, htmx asks for
  // it again. Nothing moves while the pointer or the keys are at work on it.
  let paused = sessionStorage.getItem("belfry-paused") === "1";
  let waits = false, source = null, from = "";
  let away = ""; // why the server cannot be asked: "down" or "login"
  let currentAt = Date.now(), heardAt = Date.now(), loadedAt = Date.now();
  let pointerAt = 0;
  addEventListener("pointermove", () => { pointerAt = Date.now(); }, { passive: true });
  function busy() {
    return Date.now() - pointerAt < 1200 && main().matches(":hover") ||
      $("#main .acts input[name=job]:checked, #main .acts input[name=run]:checked, #main .acts input[name=all]:checked") ||
      $("dialog[open], #main details[open]:not([data-kept], .rest, .new), #main textarea, #main #confirm") || String(getSelection()) !== "";
  }
  // An outage or the error page of a proxy does not replace a page, which asks again later.
  const unconfirmed = "The server did not answer. Check whether the change was made before you try again.";
  function unanswered(ctx) {
    if (ctx.request?.method === "POST" && ctx.select === "#confirm") {
      $("#toast").replaceChildren(Object.assign(document.createElement("div"), { className: "note bad", role: "alert", textContent: unconfirmed }));
    } else if (ctx.select === "#main") setTimeout(changed, 5000);
    probe();
  }

  // probe asks whether the server answers and the session is valid, and reports whether both are so.
  const loginAddress = () => `${base}/login?next=${encodeURIComponent(location.pathname.slice(base.length) + location.search)}`;
  const hasInput = () => $("dialog[open] form, #main textarea") || $$("#main form[method=post]").some(isEdited);
  async function probe() {
    const was = away;
    try {
      const answer = await fetch(base + "/labels", { method: "HEAD", headers: { "HX-Request": "true" }, signal: AbortSignal.timeout(10000) });
      away = answer.status === 401 ? "login" : answer.status >= 502 ? "down" : "";
    } catch {
      away = "down";
    }
    if (away === "login" && !hasInput()) location.assign(loginAddress());
    if (was && !away) document.dispatchEvent(new Event("belfry:back"));
    showLive();
    return !away;
  }
  document.addEventListener("belfry:back", () => { if (main().dataset.live) { from = ""; listen(); changed(); } });
  // A server that hangs, or a network that is cut, does not close the stream. It only stops the heartbeats.
  setInterval(() => {
    if (!document.hidden && (away || source && Date.now() - heardAt > 25000)) probe();
  }, 3000);
  const whyNotSent = () => away === "login" ? "Your session has ended, so nothing was sent." : "The server does not answer, so nothing was sent.";

  // A form that leads to a new page is only sent if the server answers. The browser's error page would lose the input.
  let checked = null, checking = false, sent = null;
  addEventListener("pageshow", () => { sent = null; });
  addEventListener("submit", async (e) => {
    const form = e.target, { submitter } = e;
    if (form === checked || !form.closest("#main:not([data-page=login]), #dialog") || form.matches("[hx-post], [hx-get], #dialog [data-stays]")) return;
    e.preventDefault();
    e.stopImmediatePropagation();
    if (checking || form === sent) return; // a second click
    checking = true;
    const answers = await probe();
    checking = false;
    if (!answers) return complain(whyNotSent());
    if (form.method === "post") {
      sent = form;
      setTimeout(() => { sent = null; }, 10000); // the reader may have stopped the request
    }
    checked = form;
    form.requestSubmit(submitter?.form === form ? submitter : null);
    checked = null;
  }, true);
  function complain(text) {
    const alert = Object.assign(document.createElement("p"), { className: "note bad", role: "alert", textContent: text });
    if (text === whyNotSent()) alert.dataset.unsent = "";
    if (away === "login") alert.append(" ", loginLink());
    if (!$("#dialog").open) return $("#toast").replaceChildren(alert);
    $("#asked :is(.note.bad[role=alert], [data-unsent])")?.remove();
    $("#asked h1").after(alert);
  }
  document.addEventListener("belfry:back", () => {
    for (const alert of $$("[data-unsent]")) {
      alert.className = "note warn";
      alert.textContent = "The connection is back. Nothing was sent, so try again.";
    }
  });
  const loginLink = () => Object.assign(document.createElement("a"), { href: loginAddress(), target: "_blank", textContent: "Log in again in a new tab." });

  // htmx would follow the answer to an ended session at once, also while something is typed.
  document.addEventListener("htmx:after:request", (e) => {
    if (e.detail.ctx.response?.status !== 401) return;
    e.preventDefault();
    probe();
  });

  // An update leaves a form alone while it has the focus, or input that was not sent.
  const isChanged = (f) => f.options ? f.selectedIndex !== Math.max(0, [...f.options].findIndex((o) => o.defaultSelected)) : f.value !== f.defaultValue;
  const changedFields = (form) => $$("input:not([type=hidden], [type=checkbox]), select, textarea", form).filter(isChanged);
  const isEdited = (form) => changedFields(form).length > 0;
  document.addEventListener("htmx:before:swap", (e) => {
    if (e.detail.ctx.select !== "#main" || e.defaultPrevented) return;
    const isUpdate = e.detail.ctx.sourceElement === main();
    for (const box of $$("#main :is(form.filters, details.new)")) {
      const inUse = isEdited(box) || box.contains(document.activeElement) || box.open || $("details[open]", box);
      box.toggleAttribute("hx-morph-skip", Boolean(isUpdate && inUse));
    }
  });
  // A link that changes one filter, or the order, keeps what was typed into the others.
  addEventListener("click", (e) => {
    const link = e.target.closest("#main :is(.pill-rows a, a.sort)"), form = $("#main form.filters");
    if (!link || !form || !isEdited(form)) return;
    const to = new URL(link.href), now = new URLSearchParams(location.search);
    for (const field of [...changedFields(form), ...$$("[name=zone]", form)]) {
      if (to.searchParams.get(field.name) === now.get(field.name)) to.searchParams.set(field.name, field.value);
    }
    link.href = to;
  }, true);
  document.addEventListener("htmx:error", (e) => { if (e.detail.ctx) unanswered(e.detail.ctx); });
  document.addEventListener("htmx:before:swap", (e) => {
    const { select, text, response, sourceElement } = e.detail.ctx;
    const isPage = text?.includes('<main id="main"');
    const proxyFailed = response?.status >= 500 && !isPage;
    const otherAnswer = select === "#main" && !isPage && (text || response?.status >= 400);
    const serverBusy = response?.status === 503 && sourceElement === main();
    if (!proxyFailed && !otherAnswer && !serverBusy) return;
    e.preventDefault();
    unanswered(e.detail.ctx);
  });
  function refresh() {
    waits = false;
    loadedAt = Date.now();
    htmx.process(main()); // htmx may not have started yet
    htmx.trigger(main(), "belfry:refresh");
  }
  function changed() {
    waits = true;
    showLive();
  }
  setInterval(() => {
    const every = Number(main().dataset.refresh) * 1000;
    if (every && Date.now() - loadedAt > every) waits = true;
    if (!waits && !away && source?.readyState === 1) currentAt = Math.max(currentAt, heardAt);
    if (waits && !away && !paused && !document.hidden && !busy()) refresh();
    showAge();
  }, 250);
  // showAge says since when the page is old, if it is.
  let waitingSince = 0;
  function showAge() {
    waitingSince = waits ? waitingSince || Date.now() : 0;
    const since = new Date(currentAt).toLocaleString("en-GB", { timeStyle: "medium", dateStyle: Date.now() - currentAt > 12 * 3600e3 ? "medium" : undefined });
    const held = waitingSince && main().dataset.live && (paused || Date.now() - waitingSince > 5000) && !$("dialog[open]");
    const text = away === "login" ? `Your session has ended. This page is from ${since}.` :
      away ? `The server does not answer. This page is from ${since}, and may be out of date.` :
      !held ? "" : `This page is from ${since}. ${paused ? "Updates are paused." : "Updates wait while something is selected or open."}`;
    const banner = $("#stale");
    document.body.toggleAttribute("data-away", Boolean(away));
    if (banner.dataset.text === text) return;
    banner.dataset.text = text;
    banner.hidden = !text;
    banner.replaceChildren(text, ...away === "login" ? [" ", loginLink()] : []);
  }
  function showLive() {
    showAge();
    const b = $("#live");
    if (!b) return;
    b.hidden = !main().dataset.live;
    b.setAttribute("aria-pressed", String(paused));
    const state = paused ? "paused" : !away && source?.readyState === 1 ? "on" : "lost";
    b.dataset.liveState = state;
    $(".word", b).textContent = paused ? (waits ? "paused, new" : "paused") : state === "on" ? "live" : "connecting";
  }
  function listen() {
    const to = main().dataset.live || "";
    if (to === from && source && source.readyState !== 2) return showLive();
    source?.close();
    source = null;
    from = to;
    if (to && !document.hidden) {
      source = new EventSource(`${to}&turn=${main().dataset.turn}`); // nothing is missed since the page was made
      source.addEventListener("open", showLive);
      source.addEventListener("changed", changed);
      for (const name of ["open", "changed", "alive"]) source.addEventListener(name, () => { heardAt = Date.now(); });
      source.addEventListener("error", async () => {
        if ($("#live")?.dataset.liveState === "on" && !waits) currentAt = Date.now();
        if (await probe() && source?.readyState !== 1) changed(); // only the stream is refused, so the page asks by itself
        if (source?.readyState === 2) { const s = source; setTimeout(() => { if (s === source) { from = ""; listen(); } }, 5000); }
      });
    }
    showLive();
  }
  function pause() {
    paused = !paused;
    sessionStorage.setItem("belfry-paused", paused ? "1" : "0");
    if (!paused && waits) refresh();
    showLive();
  }

  // A run that was just asked for is known within a moment.
  let tries = 0;
  function again() {
    if ($("[data-again]") && tries++ < 20) setTimeout(refresh, 500);
  }
  // What is behind catches up, and what a run waits for changes, without an event for this page.
  setInterval(() => { if ($("[data-behind], [data-poll]")) changed(); }, 2000);

  // Rows: j, k, Enter, x. Selection: how many, and all.
  let here = -1;
  const rows = () => $$("#main tbody tr, #main .list > li").filter((r) => $("a", r) && r.offsetParent);
  function walk(step) {
    const all = rows();
    if (!all.length) return;
    here = Math.max(0, Math.min(all.length - 1, here + step));
    $$(".here").forEach((r) => r.classList.remove("here"));
    all[here].classList.add("here");
    ($("[data-row]", all[here]) || $("a", all[here])).focus({ preventScroll: true });
    all[here].scrollIntoView({ block: "nearest" });
  }
  function countSelected() {
    for (const form of $$("form.acts")) {
      const count = $("[data-count]", form);
      if (!count) continue;
      const boxes = $$(`input[name="${count.dataset.count}"]`, form);
      const n = boxes.filter((b) => b.checked).length;
      const every = $("[data-every]", form)?.checked;
      count.textContent = every ? "all selected" : `${n} selected`;
      $$("[data-needs]", form).forEach((b) => { b.disabled = !n && !every; });
      const all = $("[data-all]", form);
      all.checked = n > 0 && n === boxes.length;
      all.indeterminate = n > 0 && n < boxes.length;
    }
  }
  addEventListener("change", (e) => {
    if (e.target.matches("[data-all]")) {
      $$("tbody input[type=checkbox]", e.target.form).forEach((b) => { b.checked = e.target.checked; });
    }
    if (e.target.closest("form.acts")) countSelected();
    if (e.target.matches("form.filters select")) e.target.form.requestSubmit();
  });

  // A filter by job suggests the names that contain what was typed.
  async function suggestJobs(e) {
    const field = e.target, text = field.value;
    if (!field.matches?.('[list="values-job"]')) return;
    try {
      const answer = await fetch(base + "/find?q=" + encodeURIComponent(text), { headers: { Accept: "text/html" } });
      const found = parse(await answer.text());
      if (field.value === text) field.list.replaceChildren(...$$("[data-job]", found).map((li) => new Option(li.dataset.job)));
    } catch { /* the filter works without suggestions */ }
  }
  addEventListener("focusin", suggestJobs);
  addEventListener("input", suggestJobs);

  // The label menu loads its labels when it opens, so that other pages do not pay for counting them.
  $("#label")?.addEventListener("toggle", async (e) => {
    if (!e.target.open) return;
    try {
      const answer = await fetch(base + "/labels", { headers: { "HX-Request": "true" } });
      if (answer.ok) $("#labels").innerHTML = await answer.text();
    } catch { /* a label can still be typed */ }
  });
  // The filters of a list change its address without a new page, and choosing a label keeps them.
  $("#label")?.addEventListener("submit", (e) => {
    if (e.target.getAttribute("action") !== location.pathname) return;
    e.preventDefault();
    const query = new URLSearchParams(location.search);
    query.delete("after");
    query.delete("page");
    query.set("label", new FormData(e.target, e.submitter).get("label"));
    location.search = query;
  });

  // What is asked back appears in a dialog. What needs no question is done, and
  // the answer says where to go (HX-Redirect).
  const parse = (html) => new DOMParser().parseFromString(html, "text/html");
  function focusQuestion() {
    const question = $("#asked #confirm");
    ($("[aria-invalid]", question) || $("input:not([type=hidden]), select, textarea", question) || $("button, a", question)).focus();
  }
  document.addEventListener("htmx:after:swap", () => {
    if (!$("#asked #confirm") || $("#dialog").open) return;
    $("#dialog").showModal();
    focusQuestion();
  });
  // A form with data-stays is answered in its dialog, so a mistake or an outage does not lose the input.
  $("#dialog").addEventListener("submit", async (e) => {
    const form = e.target;
    if (!form.matches("[data-stays]")) return;
    e.preventDefault();
    const body = new URLSearchParams(new FormData(form, e.submitter));
    form.inert = true;
    let page = null;
    try {
      const answer = await fetch(form.getAttribute("action"), { method: "POST", body, headers: { "HX-Request": "true" } });
      if (answer.status !== 401 && answer.headers.has("HX-Redirect")) return location.assign(answer.headers.get("HX-Redirect"));
      page = parse(await answer.text());
    } catch { /* reported below */ }
    form.inert = false;
    if (!form.isConnected) return; // the dialog was closed meanwhile
    const again = page && $("#confirm", page);
    if (again) {
      $("#asked").replaceChildren(again);
      htmx.process(again);
    } else {
      const refusal = page && $("#error", page)?.textContent;
      if (!refusal) await probe();
      if (!form.isConnected) return;
      complain(refusal || (away === "login" ? whyNotSent() : unconfirmed));
    }
    focusQuestion();
  });
  $("#dialog").addEventListener("close", () => $("#asked").replaceChildren());
  let pressed = null; // where a click began: selecting text can end outside a dialog
  addEventListener("pointerdown", (e) => { pressed = e.target; });
  addEventListener("click", (e) => {
    for (const menu of $$("details.menu[open]")) if (!menu.contains(e.target) || e.target.closest("a, button")) menu.open = false;
    if (e.target.closest("[data-close]") && $("#dialog").open) {
      e.preventDefault();
      $("#dialog").close();
      return;
    }
    const bar = e.target.closest("[data-href]");
    if (bar && !bar.closest("#palette")) { location.assign(bar.dataset.href); return; }
    const row = e.target.closest("tr[data-open]");
    if (row && !e.target.closest("a, button, input, label, .menu, summary, code") && String(getSelection()) === "") location.assign(row.dataset.open);
    if (e.target.closest("#live")) pause();
    if (e.target.closest("#theme")) turnTheme();
    if (e.target.closest("#open-keys")) $("#keys").showModal();
    if (e.target.closest("#open-palette")) openPalette();
    if (e.target.matches("dialog") && e.target === pressed) e.target.close();
  });

  // An action loads the page again, and an update can replace the control that has the focus. The focus then returns
  // to the same place. That is a position within the nearest element with an ID, because Pause has become Resume.
  const controls = (within) => $$("a[href], button:enabled, summary, input:enabled, select, textarea", within).filter((c) => c.checkVisibility?.() ?? c.offsetParent);
  function placeOf(element) {
    const control = element.closest("details.menu")?.firstElementChild ?? element;
    const place = [];
    for (let box = control.closest("[id]"); main().contains(box); box = box.parentElement.closest("[id]")) {
      place.push([box.getAttribute("id"), controls(box).indexOf(control)]);
    }
    return place;
  }
  function focusAt(place, options) {
    for (const [id, index] of place) {
      const box = document.getElementById(id);
      if (!box) continue;
      const all = controls(box);
      (index < 0 ? box : all[Math.min(index, all.length - 1)])?.focus(options);
      if (box.contains(document.activeElement)) return;
    }
  }
  const focusIsLost = () => document.activeElement === document.body;
  let origin = []; // of the last action
  addEventListener("click", (e) => {
    const control = e.target.closest("#main :is(a, button)");
    if (control) origin = placeOf(control);
  }, true);
  addEventListener("submit", () => sessionStorage.setItem("belfry-origin", JSON.stringify({ path: location.pathname, place: origin })), true);
  $("#dialog").addEventListener("close", () => { if (!main().contains(document.activeElement)) focusAt(origin); });
  const acted = JSON.parse(sessionStorage.getItem("belfry-origin"));
  sessionStorage.removeItem("belfry-origin");
  if (acted && $("#toast .note")) {
    if (acted.path === location.pathname) focusAt(acted.place); else main().focus({ preventScroll: true });
  }

  // An update keeps the focus, and leaves open what the reader has opened.
  let focused = [], opened = [];
  document.addEventListener("htmx:before:swap", () => {
    focused = main().contains(document.activeElement) ? placeOf(document.activeElement) : [];
    opened = $$("details[data-kept][id][open]").map((d) => d.id);
  });
  document.addEventListener("htmx:after:swap", () => {
    for (const id of opened) document.getElementById(id)?.setAttribute("open", "");
    if (focusIsLost()) focusAt(focused, { preventScroll: true });
  });

  // Copy buttons. Over plain HTTP a browser has no clipboard API, so the text is selected instead.
  addEventListener("click", async (e) => {
    const from = e.target.closest("[data-copy]")?.dataset.copy;
    if (!from) return;
    try {
      await navigator.clipboard.writeText($(from).textContent);
      say("Copied.");
    } catch {
      getSelection().selectAllChildren($(from));
      say("Press Ctrl C to copy the selected text.");
    }
  });

  // A secret is only in the answer to its form. A refresh would remove it from the page, and a
  // reload would send the form again.
  if ($("#secret")) {
    history.replaceState(null, "", $("#done").href);
    document.addEventListener("htmx:before:swap", (e) => e.preventDefault());
    $("[data-save]")?.addEventListener("click", (e) => {
      const href = URL.createObjectURL(new Blob([$("#secret").textContent], { type: "application/octet-stream" }));
      Object.assign(document.createElement("a"), { href, download: e.target.dataset.save }).click();
    });
  }

  // The palette.
  const places = $$("#places option").map((page) => [page.label, page.value]);
  places.push(["Failing jobs", "/jobs?health=failing"], ["Late jobs", "/jobs?health=late"], ["Paused jobs", "/jobs?health=paused"], ["Held jobs", "/jobs?health=held"], ["Running now", "/runs?state=running"], ["Failed runs", "/runs?state=failed"]);
  let asked = 0;
  function openPalette() {
    if ($("dialog[open]")) return;
    $("#palette").showModal();
    $("#palette-text").value = "";
    match();
  }
  async function match() {
    const text = $("#palette-text").value.trim(), turn = ++asked;
    const list = $("#palette-list");
    const found = places.filter(([word]) => word.toLowerCase().includes(text.toLowerCase())).slice(0, text ? 4 : places.length);
    const local = found.map(([word, href]) => {
      const li = document.createElement("li");
      li.setAttribute("role", "option");
      li.dataset.href = base + href;
      li.append(Object.assign(document.createElement("span"), { textContent: word }), Object.assign(document.createElement("span"), { textContent: "page", className: "muted" }));
      return li;
    });
    list.replaceChildren(...local);
    select(0);
    if (!text) return;
    try {
      const answer = await fetch(base + "/find?q=" + encodeURIComponent(text), { headers: { Accept: "text/html" } });
      const jobs = await answer.text();
      if (!answer.ok || turn !== asked) return; // more was typed meanwhile
      list.insertAdjacentHTML("beforeend", jobs);
      select(0);
    } catch { /* the pages are found all the same */ }
  }
  function select(i) {
    const all = $$("#palette-list li");
    all.forEach((li, k) => { li.id = "option-" + k; li.setAttribute("aria-selected", String(k === i)); });
    if (all[i]) { $("#palette-text").setAttribute("aria-activedescendant", "option-" + i); all[i].scrollIntoView({ block: "nearest" }); }
  }
  const selected = () => $$("#palette-list li").findIndex((li) => li.getAttribute("aria-selected") === "true");
  $("#palette-text")?.addEventListener("input", match);
  $("#palette")?.addEventListener("keydown", (e) => {
    const n = $$("#palette-list li").length, i = selected();
    if (e.key === "ArrowDown") { e.preventDefault(); select(Math.min(n - 1, i + 1)); }
    if (e.key === "ArrowUp") { e.preventDefault(); select(Math.max(0, i - 1)); }
    if (e.key === "Enter" && n) { e.preventDefault(); location.assign($$("#palette-list li")[Math.max(0, i)].dataset.href); }
  });
  $("#palette-list")?.addEventListener("click", (e) => {
    const li = e.target.closest("li");
    if (li) location.assign(li.dataset.href);
  });

  // Keys.
  const goes = { o: "/", j: "/jobs", r: "/runs", d: "/dead", n: "/notices", c: "/calendar", l: "/load", m: "/members", k: "/kafka", a: "/audit" };
  let went = 0;
  addEventListener("keydown", (e) => {
    if ((e.ctrlKey || e.metaKey) && e.key.toLowerCase() === "k") { e.preventDefault(); openPalette(); return; }
    if (e.ctrlKey || e.metaKey || e.altKey || $("dialog[open]")) return;
    if (e.target.matches("input:not([type=checkbox]), textarea, select")) {
      if (e.key === "Escape") e.target.blur();
      return;
    }
    if (Date.now() - went < 1200 && goes[e.key]) { went = 0; location.assign(base + goes[e.key]); return; }
    const keys = {
      "/": () => ($("#log-text") || $("#main [data-search]") || $("#find"))?.focus(),
      "?": () => $("#keys")?.showModal(),
      j: () => walk(1), k: () => walk(-1),
      g: () => { went = Date.now(); },
      e: () => $("#edit-link")?.click(),
      p: pause, t: turnTheme, f: () => $("#log-follow")?.click(),
      x: () => $(".here input[type=checkbox]")?.click(),
      Enter: () => { if (!e.target.closest("a, button, summary")) $(".here [data-row], .here a")?.click(); else return false; },
    };
    if (keys[e.key] && keys[e.key]() !== false) e.preventDefault();
  });

  // The log of a run: follow, search, load earlier lines. A whole log is searched
  // here. Of a longer one the page has only a part, so the server searches it.
  let log = null, feed = null, openFeed = () => {};
  // İ is the only letter whose lower case is longer, which would shift the matches after it.
  const lower = (text) => text.replaceAll("İ", "i").toLowerCase();
  // An update leaves the log alone, so a page that shows output which was deleted since is loaded again.
  const openedDeleted = Boolean($("[data-deleted]"));
  function openLog() {
    if ($("[data-deleted]") && !openedDeleted) {
      $("#log")?.replaceChildren();
      sessionStorage.setItem("belfry-toast", $("#toast").innerHTML);
      return location.reload();
    }
    if ($("#log") === log) return;
    feed?.close();
    log = $("#log");
    if (!log) return;
    const button = $("#log-follow"), end = $("#log-end");
    const text = $("#log-text"), only = $("#log-only"), stderr = $("#log-stderr"), told = $("#log-found");
    let follows = button !== null, count = 0;
    let paged = false; // the lines come from the server's pages, not from the feed
    const toEnd = () => { log.scrollTop = log.scrollHeight; };
    const filters = () => text.value !== "" || stderr.checked;
    function tell(n, missing) {
      const cut = missing ? `. The log is cut: ${missing} could not be searched.` : "";
      told.textContent = filters() ? `${n.toLocaleString("en")} ${n === 1 ? "line" : "lines"}${cut}` : "";
    }
    function follow(on) {
      follows = on;
      button?.setAttribute("aria-pressed", String(on));
      $("#log-follow .live-dot")?.classList.toggle("on", on);
    }
    button?.addEventListener("click", () => {
      follow(!follows);
      if (follows && paged) showEnd(); else if (follows) toEnd();
    });
    // Whoever scrolls up wants to read: the log stays where it is.
    log.addEventListener("scroll", () => { if (follows && log.scrollHeight - log.scrollTop - log.clientHeight > 40) follow(false); }, { passive: true });
    function search(lines) {
      const wanted = lower(text.value);
      for (const line of lines) {
        if ($("[data-before], [data-after]", line)) continue;
        $$("mark", line).forEach((m) => m.replaceWith(...m.childNodes));
        line.normalize();
        const streamed = !stderr.checked || line.classList.contains("e");
        const hit = streamed && lower(line.textContent).includes(wanted);
        line.classList.toggle("out", !streamed || only.checked && !hit);
        if (hit && !line.classList.contains("unfinished")) count++;
        if (hit && wanted) paint(line, wanted);
      }
      if (!paged) tell(count + $$(".unfinished:has(mark)", log).length);
    }
    // A match can span text nodes, as at a change of colour. Its parts after the first have data-rest.
    function paint(line, wanted) {
      const all = lower(line.textContent), walker = document.createTreeWalker(line, NodeFilter.SHOW_TEXT), nodes = [];
      while (walker.nextNode()) nodes.push(walker.currentNode);
      let at = all.indexOf(wanted), offset = 0;
      for (let node of nodes) {
        const nodeEnd = offset + node.length;
        while (at >= 0 && at < nodeEnd) {
          const from = Math.max(at, offset), to = Math.min(at + wanted.length, nodeEnd);
          const hit = node.splitText(from - offset), mark = document.createElement("mark");
          node = hit.splitText(to - from);
          mark.toggleAttribute("data-rest", from > at);
          hit.replaceWith(mark);
          mark.append(hit);
          offset = to;
          if (to < at + wanted.length) break;
          at = all.indexOf(wanted, to);
        }
        offset = nodeEnd;
      }
    }
    // load shows the lines before a position, or the last ones, and reports whether it did. how is "prepend",
    // "append" for the lines after the position, or "update" to repeat a search.
    let latest = null, matches = "";
    async function fetchLines(query, signal) {
      const answer = await fetch(`${log.dataset.lines}?${new URLSearchParams(query)}`, { signal });
      if (!answer.ok || !answer.headers.has("Belfry-Matches")) throw new Error(answer.statusText);
      const page = document.createElement("template");
      page.innerHTML = await answer.text();
      return { answer, page };
    }
    function ended() {
      if (button) button.hidden = true;
      log.dataset.ended = "1";
    }
    async function load(position, how) {
      latest?.abort();
      const { signal } = latest = new AbortController();
      const query = { [how === "append" ? "after" : "before"]: position, text: text.value, stderr: stderr.checked ? "1" : "" };
      try {
        if (how !== "update") told.textContent = "Loading…";
        const { answer, page } = await fetchLines(query, signal);
        if (how !== "prepend" && answer.headers.get("Belfry-Ended") === "true") ended();
        if (how === "update" && answer.headers.get("Belfry-Matches") === matches) return true;
        matches = answer.headers.get("Belfry-Matches");
        feed?.close();
        paged = true;
        follow(false);
        if (filters()) { search(page.content.children); for (const line of page.content.children) if (line.dataset.pos) line.tabIndex = 0; }
        const below = log.scrollHeight - log.scrollTop;
        if (how === "prepend") {
          $("[data-after]", page.content)?.closest(".note-line").remove();
          log.firstElementChild.replaceWith(page.content);
          log.scrollTop = log.scrollHeight - below;
        } else {
          if (how === "append") log.lastElementChild.replaceWith(page.content); else { log.replaceChildren(page.content); toEnd(); }
          end.hidden = answer.headers.get("Belfry-Later") !== "true";
        }
        log.toggleAttribute("data-found", filters());
        only.parentElement.hidden = true; // the server sends only matches
        only.checked = false;
        tell(Number(answer.headers.get("Belfry-Matches")), answer.headers.get("Belfry-Missing"));
        return true;
      } catch {
        if (!signal.aborted) told.textContent = "The log could not be loaded.";
        return false;
      }
    }
    // extend adds what the run has printed after the last complete line. A log that is too long gets a button for that.
    async function extend() {
      const last = $$("[data-pos]:not(.unfinished)", log).at(-1)?.dataset.pos;
      if (!last) return load("", "update");
      const { signal } = latest = new AbortController();
      try {
        const { answer, page } = await fetchLines({ after: last }, signal);
        if (log.childElementCount > mostLines && $("[data-pos]", page.content)) {
          page.innerHTML = `<div class="note-line"><span><button type="button" data-after="${Number(last)}">Load later lines</button></span></div>`;
        }
        $$(".unfinished", log).forEach((line) => line.remove());
        log.append(page.content);
        end.hidden = !$("[data-after]", log);
        if (answer.headers.get("Belfry-Ended") === "true") ended();
        told.textContent = "";
      } catch {
        if (!signal.aborted) told.textContent = "The newest lines could not be loaded.";
      }
    }
    // The server's pages do not include what the run prints later, so they are updated until its output has ended.
    const own = log;
    async function update() {
      if (own !== log || log.dataset.ended) return;
      if (paged && !document.hidden && !away && told.textContent !== "Loading…") {
        if (filters()) await load("", "update"); else if (!$("[data-after]", log)) await extend();
      }
      setTimeout(update, 2000);
    }
    if (button) setTimeout(update, 2000);
    const unfilter = () => { text.value = ""; stderr.checked = false; };
    function showEnd() {
      unfilter();
      if (!log.dataset.follow || log.dataset.ended) return load("");
      latest?.abort();
      paged = false;
      end.hidden = true;
      log.removeAttribute("data-found");
      tell(0);
      follow(true);
      openFeed();
    }
    end.addEventListener("click", showEnd);
    async function choose(e) {
      const earlier = e.target.closest("[data-before]"), line = e.target.closest("[data-found] > [data-pos]");
      const later = e.target.closest("[data-after]");
      if (later) {
        await load(later.dataset.after, "append");
        log.focus({ preventScroll: true });
      } else if (earlier) {
        const { before } = earlier.dataset;
        if (await load(before, before && "prepend") && before === "" && button) log.scrollTop = 0;
        log.focus({ preventScroll: true });
      } else if (line && String(getSelection()) === "") { // a match, among the lines around it
        unfilter();
        if (!await load(Number(line.dataset.pos) + 50)) return;
        const same = $(`[data-pos="${line.dataset.pos}"]`, log);
        same?.classList.add("chosen");
        same?.scrollIntoView({ block: "center" });
        log.focus({ preventScroll: true });
      }
    }
    log.addEventListener("click", choose);
    log.addEventListener("keydown", (e) => { if (e.key === "Enter" && e.target.dataset.pos) choose(e); });
    let typing = 0;
    function filter() {
      clearTimeout(typing);
      if (paged || $("[data-before], [data-cut]", log)) { typing = setTimeout(() => filters() ? load("") : showEnd(), 250); return; }
      count = 0;
      search([...log.children]);
      const first = $("mark", log);
      if (first) first.scrollIntoView({ block: "nearest" }); else toEnd();
    }
    text.addEventListener("input", filter);
    only.addEventListener("change", filter);
    stderr.addEventListener("change", filter);
    text.addEventListener("keydown", (e) => {
      if (e.key !== "Enter") return;
      const marks = $$("mark:not([data-rest])", log), at = marks.findIndex((m) => m.dataset.at);
      marks[at]?.removeAttribute("data-at");
      const next = marks[(at + 1) % marks.length];
      if (next) { next.dataset.at = "1"; next.scrollIntoView({ block: "center" }); }
    });
    const mostLines = 20000; // of a log that goes on for days
    openFeed = () => {
      if (document.hidden || paged || !log?.dataset.follow || log.dataset.ended || feed && feed.readyState !== 2) return;
      feed = new EventSource(log.dataset.follow);
      const opened = feed;
      let back = 0;
      feed.addEventListener("error", () => { if (opened === feed && feed.readyState === 2) setTimeout(openFeed, 5000); });
      feed.addEventListener("reset", () => { back = follows ? 0 : log.scrollTop; log.replaceChildren(); count = 0; });
      const dropUnfinished = () => $$(".unfinished", log).forEach((line) => line.remove());
      feed.addEventListener("unfinished", (e) => {
        dropUnfinished();
        const lines = [...parse(e.data).body.children];
        for (const line of lines) line.classList.add("unfinished");
        log.append(...lines);
        if (filters()) search(lines);
        if (follows) toEnd();
      });
      feed.addEventListener("lines", (e) => {
        dropUnfinished();
        const had = log.childElementCount;
        log.insertAdjacentHTML("beforeend", e.data);
        if (filters()) search([...log.children].slice(had));
        if (log.childElementCount > mostLines) {
          while (log.childElementCount >= mostLines) log.firstElementChild.remove();
          log.insertAdjacentHTML("afterbegin", '<div class="note-line"><span><button type="button" data-before="">Load earlier lines</button></span></div>');
        }
        if (back) { log.scrollTop = back; back = 0; } else if (follows) toEnd();
      });
      feed.addEventListener("end", () => {
        feed.close();
        ended();
        if (follows && $("[data-before]", log)) load(""); // for the numbers of its lines
      });
    };
    openFeed();
    toEnd();
    if (!button && $("[data-before]", log) && log.childElementCount > 1) load(""); // for the numbers of its lines
  }

  // A tab that nobody looks at holds no stream: over HTTP/1.1 a browser opens
  // six connections to a server, and with six such tabs the next page would wait.
  let hidden = 0;
  document.addEventListener("visibilitychange", () => {
    clearTimeout(hidden);
    if (document.hidden) {
      hidden = setTimeout(() => { source?.close(); source = null; from = ""; feed?.close(); }, 5000);
      return;
    }
    if (!source && main().dataset.live) { listen(); changed(); }
    openFeed();
  });

  // On a narrow window a map of hours begins with the present, and a graph with its job in the middle.
  for (const box of $$(".scroll")) {
    const now = $(".now", box) || $$("rect", box).at(-1);
    if (!now || box.scrollWidth <= box.clientWidth) continue;
    const at = now.getBoundingClientRect(), margin = now.matches(".node") ? (box.clientWidth - at.width) / 2 : 24;
    box.scrollLeft += at.right - box.getBoundingClientRect().right + margin;
  }

  // On a phone the tabs and the rows of filters scroll sideways: the current one is in the middle.
  for (const current of $$(".side [aria-current], .pill-rows .pills:first-child [aria-current]")) {
    const row = current.closest("ul, .pill-rows"), at = current.getBoundingClientRect();
    row.scrollLeft += at.left + at.width / 2 - row.clientWidth / 2;
  }

  function settle() { countSelected(); tick(); listen(); openLog(); again(); showLive(); }
  document.addEventListener("htmx:after:swap", (e) => {
    if (e.detail.ctx?.select === "#main") currentAt = Date.now();
    here = rows().findIndex((r) => r.contains(document.activeElement));
    rows()[here]?.classList.add("here");
    settle();
  });
  addEventListener("pagehide", () => { source?.close(); feed?.close(); });
  addEventListener("pageshow", (e) => { if (e.persisted) { from = ""; listen(); openFeed(); } });
  settle();
})();
