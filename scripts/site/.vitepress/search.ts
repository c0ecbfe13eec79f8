import type { DefaultTheme } from "vitepress";

// VitePress serializes these functions for the browser, so they can't refer to imports or outer variables.
export const search: DefaultTheme.LocalSearchOptions = {
  detailedView: true,
  miniSearch: {
    options: {
      // People type whole questions. Drop their filler words, and treat "backups" as "backup".
      processTerm(term) {
        const word = term.toLowerCase();
        const filler = /^(a|an|and|are|can|do|does|for|how|i|in|is|it|me|my|of|on|or|should|the|to|what|when|where|why|with|you|your)$/;
        return filler.test(word) ? null : word.replace(/(?<=\w{2}[^s])s$/, "");
      },
    },
    searchOptions: {
      fuzzy: (term) => (term.length > 5 ? 0.2 : false),
      prefix: (term, at, terms) => at === terms.length - 1 || term.length > 3,
      boost: { title: 3, titles: 2, text: 1 },
      // Rank the guides first, then the HTTP and command references, then the changelog and the pages about internals.
      boostDocument: (id) => (/CHANGELOG|\/(decisions\/|architecture|formats|proof|asvs)/.test(id) ? 0.4 : /\/(api\/|commands)/.test(id) ? 0.7 : 1),
    },
  },
};
