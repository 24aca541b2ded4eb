import '@cloudscape-design/global-styles/index.css';
import 'uplot/dist/uPlot.min.css';
import 'virtual:theme.css';
import './style.css';
import './plain/plain.css';
import './app/frame.css';
import { createRoot } from 'react-dom/client';
import { App } from './app/App';

createRoot(document.getElementById('root')!).render(<App />);
