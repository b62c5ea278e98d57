/** `<action-dialog>`: confirms a request that needs the admin token, and sends it. */
import { html, render } from './lit-html/lit-html.js';
import { messageOf, sendAsAdmin } from './admin-request.js';

/**
 * @typedef {object} Action
 * @property {unknown} title
 * @property {unknown} consequence What the request does.
 * @property {string} verb The label of the button that sends it.
 * @property {boolean} [isDestructive]
 * @property {unknown} [fields] The inputs of the form.
 * @property {(form: FormData) => { method: string, path: string, body?: string }} request
 * @property {(response: Response) => Promise<string> | string} onSuccess Returns the result as a sentence.
 */

/** Dispatches the event `done`, whose `detail` is the result, when a request has succeeded. */
export class ActionDialog extends HTMLElement {
  close() {
    this.querySelector('dialog')?.close();
  }

  /** @param {Action} action */
  open(action) {
    const dialog = document.createElement('dialog');
    dialog.setAttribute('aria-labelledby', 'action');
    dialog.setAttribute('aria-describedby', 'consequence');
    dialog.addEventListener('close', () => dialog.remove());
    this.#draw(dialog, action, '', false);
    this.append(dialog);
    dialog.showModal();
  }

  /**
   * @param {HTMLDialogElement} dialog
   * @param {Action} action
   * @param {string} problem
   * @param {boolean} isPending
   */
  #draw(dialog, action, problem, isPending) {
    /** @param {SubmitEvent} submitted */
    const onSubmit = (submitted) => {
      submitted.preventDefault();
      if (!isPending) {
        this.#send(dialog, action, new FormData(/** @type {HTMLFormElement} */ (submitted.target)));
      }
    };
    render(
      html`<h2 id="action">${action.title}</h2>
        <p id="consequence">${action.consequence}</p>
        <form @submit=${onSubmit}>
          ${action.fields}
          <label>
            Admin token
            <input
              name="token"
              type="password"
              pattern="[ -~]+"
              required
              autocomplete="off"
              .defaultValue=${sessionStorage.token ?? ''}
            />
          </label>
          <output class=${problem ? 'serious' : ''}>${isPending ? 'Waiting for the node…' : problem}</output>
          <div class="buttons">
            <button type="button" ?autofocus=${action.isDestructive} @click=${() => dialog.close()}>
              ${isPending ? 'Close' : 'Cancel'}
            </button>
            <button class=${action.isDestructive ? 'serious' : ''} aria-disabled=${isPending}>${action.verb}</button>
          </div>
        </form>`,
      dialog,
    );
  }

  /**
   * @param {HTMLDialogElement} dialog
   * @param {Action} action
   * @param {FormData} form
   */
  async #send(dialog, action, form) {
    this.#draw(dialog, action, '', true);
    let result;
    try {
      const { path, ...request } = action.request(form);
      result = await action.onSuccess(await sendAsAdmin(path, { ...request, token: String(form.get('token')) }));
      dialog.close();
    } catch (failure) {
      result = messageOf(failure);
      this.#draw(dialog, action, result, false);
    }
    if (!dialog.open) {
      this.dispatchEvent(new CustomEvent('done', { detail: result }));
    }
  }
}

customElements.define('action-dialog', ActionDialog);
