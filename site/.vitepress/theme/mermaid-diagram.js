import { useData } from 'vitepress';
import { h, onMounted, ref, watch } from 'vue';

/** A diagram that would have to shrink further scrolls sideways, so that its text stays readable on a phone. */
const SCALE_MIN = 0.5;
const NARROW_SEQUENCE = { diagramMarginX: 4, actorMargin: 16, width: 110, mirrorActors: false };
const NARROW_FLOWCHART = { minNodeWidth: 80, nodeSpacing: 20, padding: 10 };
let drawn = 0;

export const MermaidDiagram = {
  props: { source: { type: String, required: true } },
  setup(props) {
    const { isDark } = useData();
    const frame = ref();

    async function draw() {
      const { default: mermaid } = await import('mermaid');
      mermaid.initialize({
        startOnLoad: false,
        theme: isDark.value ? 'dark' : 'neutral',
        sequence: NARROW_SEQUENCE,
        flowchart: NARROW_FLOWCHART,
      });
      const { svg } = await mermaid.render(`diagram-${drawn++}`, decodeURIComponent(props.source));
      // The reader may have left the page meanwhile.
      if (!frame.value) return;
      frame.value.innerHTML = svg;
      const picture = frame.value.querySelector('svg');
      picture.style.minWidth = `${picture.viewBox.baseVal.width * SCALE_MIN}px`;
    }

    onMounted(() => watch(isDark, draw, { immediate: true }));
    return () => h('div', { class: 'diagram', ref: frame });
  },
};
