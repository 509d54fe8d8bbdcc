import { useRoute } from 'vitepress';
import DefaultTheme from 'vitepress/theme-without-fonts';
import { nextTick, onMounted, watch } from 'vue';
import { MermaidDiagram } from './mermaid-diagram.js';
import './style.css';

/** The sidebar is taller than most windows, so the current page's entry can be below its visible part. */
async function showCurrentEntry() {
  await nextTick();
  const sidebar = document.querySelector('.VPSidebar');
  const entry = sidebar?.querySelector('.is-active');
  if (!entry) return;
  const { top, bottom } = entry.getBoundingClientRect();
  if (top < 0 || bottom > window.innerHeight) sidebar.scrollTop += top - window.innerHeight / 2;
}

export default {
  extends: DefaultTheme,
  enhanceApp({ app }) {
    app.component('MermaidDiagram', MermaidDiagram);
  },
  setup() {
    const route = useRoute();
    onMounted(() => watch(() => route.path, showCurrentEntry, { immediate: true }));
  },
};
