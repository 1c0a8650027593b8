// Questions before something changes, and what came of it.

import { formValues, h, patch, type Child } from './dom';
import { plain } from './format';

export interface Question {
  title: string;
  /** What will happen. */
  text: Child;
  /** Fields of the form. They take defaultValue, because drawing the dialog again would restore a value. */
  fields?: Child;
  /** What the button says that does it. */
  action: string;
  /** Does it, and returns what came of it as a sentence. */
  run: (values: Record<string, string>) => Promise<string>;
}

/** Asks, and does it if the answer is yes. done is called afterwards. */
export function ask(q: Question, done: () => Promise<void>): void {
  const dialog = document.getElementById('dialog') as HTMLDialogElement;
  const asked = document.activeElement as HTMLElement | null;
  let problem = '';
  let busy = false;

  const run = async (event: Event) => {
    event.preventDefault();
    if (busy) return;
    busy = true;
    problem = '';
    draw();
    try {
      const values = formValues(event.target as HTMLFormElement);
      const result = await q.run(values);
      dialog.close();
      say(result);
      void done();
    } catch (e) {
      problem = reason(e);
    }
    busy = false;
    draw();
  };
  const draw = () =>
    patch(
      dialog,
      h(
        'form',
        { onsubmit: run, key: q.title },
        h('h2', { id: 'dialog-title' }, q.title),
        h('div', { id: 'dialog-text' }, q.text),
        q.fields,
        problem && h('p', { role: 'alert', class: 'problem' }, plain(problem)),
        h(
          'p',
          { class: 'buttons' },
          h('button', { type: 'button', onclick: () => dialog.close(), autofocus: true }, 'Cancel'),
          h('button', { type: 'submit', class: 'action', disabled: busy }, q.action),
        ),
      ),
    );
  draw();
  dialog.onclose = () => {
    patch(dialog);
    if (asked?.isConnected) asked.focus();
  };
  dialog.showModal();
}

/** Shows a sentence for some seconds; screen readers read it. */
export function say(words: string): void {
  const place = document.getElementById('message')!;
  place.textContent = plain(words);
  clearTimeout(Number(place.dataset.timer));
  place.dataset.timer = String(setTimeout(() => (place.textContent = ''), 15_000));
}

export function reason(e: unknown): string {
  return e instanceof Error ? e.message : String(e);
}
