import { StrictMode } from 'react';
import { createRoot } from 'react-dom/client';

import { connectAs } from './agent.js';
import { Desk } from './desk.js';

createRoot(document.querySelector('main')!).render(
  <StrictMode>
    <Desk agent="ada" client={connectAs('ada')} />
    <Desk agent="bob" client={connectAs('bob')} />
  </StrictMode>,
);
