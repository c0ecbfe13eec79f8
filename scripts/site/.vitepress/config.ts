// Builds the manual's site from the repository's Markdown files, which are written for GitHub. `make site` runs it.
import { fileURLToPath } from "node:url";
import { slug } from "github-slugger";
import { defineConfig, type MarkdownRenderer } from "vitepress";
import { checkLinks } from "./links";
import { copyPages, github, resolveLink, sidebar } from "./pages";
import { search } from "./search";

/** The path below which the site is served. GitHub Pages uses the repository's name, unless the site has its own domain. */
const base = `${process.env.SITE_PATH ?? "/holdfast"}/`;

copyPages(fileURLToPath(new URL("../pages", import.meta.url)));

function asOnGitHub(md: MarkdownRenderer): void {
  md.core.ruler.push("as on GitHub", ({ tokens, env }) => {
    for (const block of tokens.filter(({ info }) => info === "console")) {
      block.info = "shellsession"; // with this name, the copy button removes the prompts
    }
    for (const token of tokens.flatMap((block) => block.children ?? [])) {
      if (token.type === "link_open") {
        token.attrSet("href", resolveLink(token.attrGet("href")!, env.relativePath));
      }
    }
  });
}

/** Adds what theme/style.css needs to fit tables on a screen. */
function forSmallScreens(md: MarkdownRenderer): void {
  md.core.ruler.push("label cells", ({ tokens }) => {
    const labels: string[] = [];
    let column = 0;
    for (const [at, token] of tokens.entries()) {
      if (token.type === "tr_open") column = 0;
      if (token.type === "th_open") labels[column++] = tokens[at + 1].children!.map(({ content }) => content).join("");
      if (token.type === "td_open") token.attrSet("data-label", labels[column++]);
    }
  });
  // Browsers would break --auth-allow at a hyphen, and a long path nowhere. This keeps short names whole, and breaks long ones between words.
  md.renderer.rules.code_inline = (tokens, at) => {
    const words = tokens[at].content.replace(/\S+/g, (word) =>
      word.length > 32 ? md.utils.escapeHtml(word).replace(/[/_.:,=(]|[a-z](?=[A-Z])/g, "$&<wbr>") : `<span>${md.utils.escapeHtml(word)}</span>`,
    );
    return `<code v-pre>${words}</code>`; // without v-pre, Vue would evaluate {{ }}
  };
}

export default defineConfig({
  title: "Holdfast",
  description: "A replicated session store for web applications",
  base,
  srcDir: "pages",
  outDir: "dist",
  head: [["link", { rel: "icon", href: `${base}icon.svg` }]],
  ignoreDeadLinks: "localhostLinks",
  markdown: {
    anchor: { slugify: (title) => slug(title) }, // links to headings work both here and on GitHub
    attrs: { disable: true },
    languageAlias: { caddyfile: "nginx", haproxy: "nginx" },
    config: (md) => void md.use(asOnGitHub).use(forSmallScreens),
    codeTransformers: [
      {
        line(node, number) { // keeps the output of commands out of the clipboard
          const [before, line] = ["", ...this.source.split("\n")].slice(number - 1);
          if (this.options.lang === "shellsession" && !line.startsWith("$ ") && !/[\\|]$/.test(before)) {
            this.addClassToHast(node, "vp-copy-ignore");
          }
        },
      },
    ],
  },
  themeConfig: {
    logo: "/icon.svg",
    nav: [
      { text: "Tour", link: "/docs/tour" },
      { text: "All pages", link: "/docs/" },
      { text: "Changelog", link: "/CHANGELOG" },
    ],
    sidebar: sidebar(),
    outline: [2, 3],
    search: { provider: "local", options: search },
    socialLinks: [{ icon: "github", link: github }],
    editLink: {
      pattern: ({ filePath }) => `https://github.com/holdfastdb/holdfast/edit/main/${filePath.replace(/index\.md$/, "README.md")}`,
    },
  },
  buildEnd: ({ outDir }) => checkLinks(outDir, base),
});
