export const prerender = true; // the hook also runs while SvelteKit builds this page
