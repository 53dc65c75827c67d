// The job editor: CodeMirror in place of the form's text area. The text area stays in the form,
// so the preview and saving work as they do without this script.
(() => {
  "use strict";
  const { EditorView, tags, ...cm } = CodeMirror;
  const text = document.querySelector("#text"), host = document.querySelector("#editor");

  // Completion. The rows of "All fields" are the schema; their paths have * for a name.
  const schema = [...document.querySelectorAll("#fields [data-path]")].map((row) => ({
    path: row.dataset.path.split("."), kind: row.dataset.kind, words: row.dataset.words?.split(" ") ?? [], help: row.dataset.help,
  }));
  const samePath = (pattern, path) => pattern.length === path.length && pattern.every((key, i) => key === "*" || key === path[i]);
  const zones = () => [...new Set(["UTC", ...Intl.supportedValuesOf("timeZone")])];

  // parentKeys returns the keys of the blocks that hold a column of a line.
  function parentKeys(doc, line, column) {
    const keys = [];
    for (let n = line - 1; n >= 1 && column > 0; n--) {
      const [, indent, key] = /^(\s*(?:-\s+)*)([\w.-]+):(?:\s|$)/.exec(doc.line(n).text) ?? [];
      if (key && indent.length < column) {
        keys.unshift(key);
        column = indent.length;
      }
    }
    return keys;
  }

  // placeOf returns the keys that lead to a position, and whether a key can stand there. It returns
  // null in quotes and comments. It reads the text, because a half-typed line has no sound syntax tree.
  function placeOf(doc, pos) {
    const line = doc.lineAt(pos), before = doc.sliceString(line.from, pos);
    const column = /^\s*(?:-\s+)*/.exec(before)[0].length, brackets = [];
    let key = null;
    for (const [token, name] of before.matchAll(/"(?:\\.|[^"\\])*"|'[^']*'|([\w.-]+):(?=\s)|[{}[\],"'#]/g)) {
      if (name) key ??= name;
      else if (/^["'#]$/.test(token)) return null;
      else if (token === "{" || token === "[") { brackets.push({ key, token }); key = null; }
      else if (token === "}" || token === "]") key = brackets.pop()?.key ?? null;
      else if (token === "," && brackets.length) key = null;
    }
    const path = [...parentKeys(doc, line.number, column), ...brackets.map((b) => b.key), key].filter(Boolean);
    return { path, column, inline: brackets.length > 0, atKey: key === null && brackets.at(-1)?.token !== "[" };
  }

  // keyText returns a key with the beginning of its value.
  function keyText(key, kind, place) {
    const below = place.inline ? "" : "\n" + " ".repeat(place.column + 2);
    return key + ":" + (below && { mapping: below, list: below + "- " }[kind] || " ");
  }

  function complete(context) {
    const from = context.matchBefore(/\w[\w./+-]*/)?.from ?? context.pos;
    const place = placeOf(context.state.doc, from);
    if (!place || !["jobs", "defaults"].includes(place.path[0])) return null;
    if (from === context.pos && place.atKey && !context.explicit) return null;
    const path = place.path.slice(1);
    const words = path.at(-1) === "timezone" ? zones() : schema.find((f) => samePath(f.path, path))?.words ?? [];
    const options = words.map((label) => ({ label }));
    const hasColon = context.state.sliceDoc(context.pos, context.pos + 1) === ":";
    for (const f of place.atKey ? schema.filter((f) => samePath(f.path.slice(0, -1), path)) : []) {
      const label = f.path.at(-1);
      options.push({ label, type: "property", info: f.help, apply: hasColon ? label : keyText(label, f.kind, place) });
    }
    return { from, options, validFor: /^[\w./+-]*$/ };
  }

  // Errors in place. The server lists them in the preview, with columns in code points from 1.
  function rangeOf({ line: number, column, end }) {
    const doc = view.state.doc, line = doc.line(Math.min(Number(number), doc.lines));
    const offset = (c) => line.from + [...line.text].slice(0, Math.max(0, c - 1)).join("").length;
    return { from: offset(Number(column)), to: Number(end) ? offset(Number(end)) : line.to };
  }
  function showProblems() {
    const found = [...document.querySelectorAll("#preview [data-line]")];
    view.dispatch(cm.setDiagnostics(view.state, found.map(({ dataset: d }) => ({ ...rangeOf(d), severity: d.severity, message: d.message }))));
  }

  const theme = EditorView.theme({
    "&": { border: "1px solid var(--line-strong)", borderRadius: "6px", fontSize: "13px" },
    "&.cm-focused": { outline: "2px solid var(--accent)", outlineOffset: "-1px" },
    ".cm-scroller": { fontFamily: "var(--mono)", lineHeight: "1.55", borderRadius: "5px" },
    ".cm-content, .cm-gutter": { minHeight: "min(420px, 45vh)" },
    ".cm-content": { caretColor: "var(--text)" },
    ".cm-gutters": { background: "var(--sunk)", color: "var(--muted)", borderColor: "var(--line)" },
    ".cm-activeLineGutter": { background: "var(--accent-bg)", color: "var(--accent)" },
    ".cm-specialChar": { color: "var(--bad)" },
    // CodeMirror draws these marks with data: images, which the Content-Security-Policy forbids.
    ".cm-lintRange-error, .cm-lint-marker-error": { "--mark": "var(--bad)" },
    ".cm-lintRange-warning, .cm-lint-marker-warning": { "--mark": "var(--warn)" },
    ".cm-lintRange": { backgroundImage: "none", textDecoration: "underline wavy var(--mark, var(--muted))", textDecorationSkipInk: "none" },
    ".cm-lint-marker": { content: "normal", width: "9px", height: "9px", margin: "3px", borderRadius: "50%", background: "var(--mark, var(--muted))" },
    ".cm-tooltip, .cm-panels": { background: "var(--panel)", color: "var(--text)", borderColor: "var(--line-strong)" },
    ".cm-tooltip": { borderRadius: "6px", maxWidth: "min(440px, 90vw)", boxShadow: "0 6px 20px rgb(0 0 0 / .18)" },
    ".cm-tooltip.cm-tooltip-autocomplete > ul": { fontFamily: "var(--mono)", maxHeight: "none" },
    ".cm-tooltip.cm-tooltip-autocomplete > ul > li": { padding: "3px 8px" },
    ".cm-tooltip.cm-tooltip-autocomplete > ul > li[aria-selected]": { background: "var(--accent-bg)", color: "var(--accent)" },
  });
  const colours = cm.HighlightStyle.define([
    { tag: tags.propertyName, color: "var(--accent)" },
    { tag: tags.string, color: "var(--ok)" },
    { tag: [tags.labelName, tags.typeName], color: "var(--wait)" },
    { tag: [tags.comment, tags.punctuation], color: "var(--muted)" },
  ]);

  // replaceSelection types over a selection. Chromium would keep the old text's colour in a style
  // attribute, which the Content-Security-Policy forbids.
  function replaceSelection({ inputType, data }) {
    if (inputType !== "insertText" || !data || view.state.selection.main.empty) return false;
    view.dispatch(view.state.replaceSelection(data), { userEvent: "input.type", scrollIntoView: true });
    return true;
  }

  const save = text.form.querySelector("button.primary");
  const preview = () => text.dispatchEvent(new Event("input", { bubbles: true }));
  host.hidden = false;
  const view = new EditorView({
    doc: text.value,
    // In a shadow root CodeMirror adopts its style sheet. Elsewhere it would add a <style>
    // element, which the Content-Security-Policy forbids.
    parent: host.attachShadow({ mode: "open" }),
    extensions: [
      cm.lintGutter(), cm.lineNumbers(), cm.highlightActiveLineGutter(), cm.highlightSpecialChars(), EditorView.lineWrapping,
      cm.yaml(), cm.syntaxHighlighting(colours), cm.bracketMatching(), cm.history(), theme,
      cm.autocompletion({ override: [complete], icons: false, maxRenderedOptions: 8, activateOnCompletion: (c) => c.type === "property" }),
      cm.keymap.of([
        { key: "Mod-s", run: () => { save.click(); return true; } },
        { key: "Tab", run: cm.acceptCompletion }, cm.indentWithTab, ...cm.defaultKeymap, ...cm.historyKeymap, ...cm.lintKeymap,
      ]),
      EditorView.contentAttributes.of({ "aria-label": "Definition" }),
      EditorView.domEventHandlers({ beforeinput: replaceSelection }),
      EditorView.updateListener.of((update) => {
        if (!update.docChanged) return;
        text.value = update.state.doc.toString();
        preview();
      }),
    ],
  });
  text.hidden = true;
  document.querySelector("#editor-keys").hidden = false;
  showProblems();

  // What is typed here is no key of the page, except for the palette's.
  host.addEventListener("keydown", (e) => { if (e.defaultPrevented || !e.ctrlKey && !e.metaKey) e.stopPropagation(); });
  document.addEventListener("htmx:after:swap", showProblems);
  document.addEventListener("click", (e) => {
    const problem = e.target.closest("#preview a")?.closest("[data-line]");
    if (!problem) return;
    e.preventDefault();
    view.dispatch({ selection: { anchor: rangeOf(problem.dataset).from }, scrollIntoView: true });
    view.focus();
  });
  // A refresh of the page, as for the reader's time zone, would replace the text.
  document.addEventListener("htmx:before:swap", (e) => {
    if (e.detail.ctx.select !== "#main") return;
    e.preventDefault();
    preview();
  });

  // Without an answer, the last preview says nothing about the text.
  function notChecked(e) {
    const { sourceElement, response } = e.detail.ctx ?? {};
    if (sourceElement !== text || e.detail.error?.name === "AbortError" || response?.status < 400) return;
    document.querySelector("#findings .more").textContent = "not checked, because the server does not answer";
  }
  document.addEventListener("htmx:error", notChecked);
  document.addEventListener("htmx:before:swap", (e) => {
    const { sourceElement, response } = e.detail.ctx;
    if (sourceElement !== text || response?.status < 400) return;
    e.preventDefault();
    notChecked(e);
  });
  document.addEventListener("belfry:back", preview);

  // Back restores a text that was not saved, as after the browser's error page. The text keeps the version that it
  // came from, so that saving it still finds a change by somebody else. The browser's own restoring would lose that.
  // The answer to a refused Save has the same address but the newer version, so it must not replace that text.
  const prefix = "unsaved" in text.dataset ? "belfry-refused " : "belfry-draft ";
  const key = prefix + location.pathname + location.search, seen = text.form.elements.seen;
  const isUnsaved = () => text.value !== text.defaultValue || "unsaved" in text.dataset;
  const cameBack = performance.getEntriesByType("navigation")[0]?.type === "back_forward";
  const draft = new URLSearchParams(cameBack ? sessionStorage.getItem(key) ?? "" : "");
  if (draft.has("seen")) {
    seen.value = draft.get("seen");
    view.dispatch({ changes: { from: 0, to: view.state.doc.length, insert: draft.get("text") } });
    addEventListener("load", preview); // htmx has not started yet
  }
  sessionStorage.removeItem(key);
  let saving = false;
  text.form.addEventListener("submit", () => {
    saving = true;
    sessionStorage.setItem("belfry-saving", key);
  });
  addEventListener("pagehide", () => {
    if (isUnsaved()) sessionStorage.setItem(key, new URLSearchParams({ text: text.value, seen: seen.value }));
  });
  addEventListener("beforeunload", (e) => {
    if (!saving && isUnsaved()) e.preventDefault();
    saving = false;
  });
})();
