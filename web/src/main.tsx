import { render } from 'preact';
import { App } from './app.tsx';
import { applyStoredTheme } from './lib/theme.ts';
import './styles/base.css';
import './styles/layout.css';
import './styles/controls.css';
import './styles/data.css';
import './styles/diagrams.css';

applyStoredTheme();
render(<App />, document.body);
