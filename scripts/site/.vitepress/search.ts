import type { DefaultTheme } from "vitepress";
import { keywords } from "./keywords";

// VitePress serializes these functions for the browser, so those that run there can't refer to imports or outer variables.
export const search: DefaultTheme.LocalSearchOptions = {
  detailedView: true,
  miniSearch: {
    options: {
      // @ts-expect-error VitePress passes this option on, but its type omits it.
      fields: ["title", "titles", "text", "keywords"],
      // extractField runs only while the index is built, so it may use an import.
      extractField: (section, field) => (field === "keywords" ? keywords[section.id.replace(/^.*\/docs\/|\.html/g, "")] : section[field]),
      // People type whole questions in their own words. Drop the filler, reduce each word to its stem, and merge synonyms.
      processTerm(term) {
        const word = term.toLowerCase();
        const filler = `a about am an and any are aren as at be been but by can could d did didn do does doesn don for from had happen happens has have how
          i if in is isn it its ll m me much my need needed needs of on or our re s should so t than that the their them then there these they this to too us
          use using ve want was wasn way we were what when where which why will with won work works would you your`;
        if (filler.split(/\s+/).includes(word)) return null;
        const stem = word.replace(/ies$/, "y").replace(/(?<=\w{2}[^s])s$/, "").replace(/(?<=\w{4})(ing|ed|e)$|(?<=\w{3}t)ion$/, "");
        const synonyms = [
          "log sign logg", "login signin", "logout signout", "revok destroy invalidat terminat revocat", "expir expiry expirat", "timeout ttl lifetim lifespan",
          "memory ram", "kubernet k8s", "backup snapshot", "fram ifram", "openid oidc oauth", "tls ssl", "exempt skip bypass whitelist", "sett config configur configurat",
          "upstream applicat app", "concurrent parallel simultaneou", "user person peopl", "tenant org organizat", "larg big",
        ];
        return synonyms.find((words) => words.split(" ").includes(stem))?.split(" ")[0] ?? stem;
      },
    },
    searchOptions: {
      fuzzy: (term) => (term.length > 6 ? 0.15 : false),
      prefix: (term, at, terms) => at === terms.length - 1 || term.length > 3,
      boost: { title: 3, keywords: 2, titles: 1.5, text: 1 },
      // Most questions contain this word, so it says little about the right page.
      boostTerm: (term) => (term === "session" ? 0.25 : 1),
      // Rank the guides first, then the references, then the changelog and the pages about internals.
      boostDocument: (id) => (/CHANGELOG|\/(contributing\/|proof|asvs)|docs\/#/.test(id) ? 0.3 : /\/(api\/|client\/|examples\/|commands|reference)/.test(id) ? 0.5 : 1),
    },
  },
};
