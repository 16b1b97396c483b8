import { StrictMode } from 'react';
import { createRoot } from 'react-dom/client';

import { connectAs, nameOf } from './agent.ts';
import { Desk } from './desk.tsx';

const company = new URLSearchParams(location.search).get('company') ?? 'acme';
const colleague = company === 'acme' ? 'bob' : 'cleo';
document.querySelector('h1')!.textContent = `${nameOf(company)} helpdesk`;

createRoot(document.querySelector('main')!).render(
  <StrictMode>
    <Desk agent="ada" client={connectAs('ada', company)} />
    <Desk agent={colleague} client={connectAs(colleague, company)} />
  </StrictMode>,
);
