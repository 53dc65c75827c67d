// Makes the embedded copies of CodeMirror and Swagger UI, with their licences, from the versions
// in package-lock.json. Only somebody who updates them runs it: npm ci && npm run build.
import { createHash } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { gzipSync } from "node:zlib";
import { buildSync } from "esbuild";

const server = "../../internal/server/";
const read = (file) => readFileSync(file, "utf8");

// pin writes a file and prints the hash of its content, which a test expects.
function pin(file, content) {
  writeFileSync(server + file, file.endsWith(".gz") ? gzipSync(content, { level: 9 }) : content);
  console.log(createHash("sha256").update(content).digest("hex"), file);
}

const { outputFiles, metafile } = buildSync({
  entryPoints: ["codemirror.js"], globalName: "CodeMirror", bundle: true, minify: true, metafile: true, write: false,
});
const packages = new Set(Object.keys(metafile.inputs).flatMap((file) => /^node_modules\/(@[^/]+\/)?[^/]+/.exec(file)?.[0] ?? []));
const licences = [...packages].sort().map((folder) => {
  const { name, version } = JSON.parse(read(folder + "/package.json"));
  return `${name} ${version}\n\n${read(folder + "/LICENSE").trim()}\n`;
}).join("\n\n");
writeFileSync(server + "web/static/codemirror.LICENSE", licences);
pin("web/static/codemirror.min.js", `/*!\n${licences}*/\n${outputFiles[0].text}`);

const swagger = (file) => read("node_modules/swagger-ui-dist/" + file);
writeFileSync(server + "api/static/swagger-ui.LICENSE", ["NOTICE", "LICENSE", "swagger-ui-bundle.js.LICENSE.txt"].map(swagger).join("\n"));
pin("api/static/swagger-ui-bundle.js.gz", swagger("swagger-ui-bundle.js"));
pin("api/static/swagger-ui.css.gz", swagger("swagger-ui.css"));
