// Search results quote their pages, which a browser does not let a page on the disk read.
if (location.protocol === "file:") DOCUMENTATION_OPTIONS.SHOW_SEARCH_SUMMARY = false;

// Most readers run a store, so the pages for contributors come last. In a tie, a guide wins over the reference, and a section over a page.
// The search starts in a listener of the document, which would run before one of the window.
document.addEventListener("DOMContentLoaded", () => {
    if (typeof Scorer === "undefined") return;
    const bonuses = { guides: 2, reference: 0 };
    Scorer.score = ([page, , anchor, , score]) => score + (anchor ? 1 : 0) + (bonuses[page.split("/")[1]] ?? -1000);
});

// Draws the page's Mermaid blocks. The library is large, so only pages with a diagram load it.
{
    const library = new URL("mermaid.js", document.currentScript.src);

    const draw = (blocks) => {
        const nodes = blocks.map((block) => {
            const diagram = Object.assign(document.createElement("div"), { className: "diagram", textContent: block.textContent });
            block.replaceWith(diagram);
            return diagram;
        });
        mermaid.initialize({ startOnLoad: false, theme: "neutral" });
        return mermaid.run({ nodes });
    };

    addEventListener("DOMContentLoaded", () => {
        const blocks = [...document.querySelectorAll(".highlight-mermaid")];
        if (blocks.length === 0) return;
        document.head.append(Object.assign(document.createElement("script"), { src: library, onload: () => draw(blocks) }));
    });
}
