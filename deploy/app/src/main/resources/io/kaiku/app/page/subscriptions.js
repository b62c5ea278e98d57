/** The subscriptions of a durable topic, and their consumers. */
import { html } from './lit-html/lit-html.js';
import { repeat } from './lit-html/directives/repeat.js';
import * as actions from './durable-actions.js';
import { age, cell, table } from './table.js';
import { count, plural } from './words.js';

/**
 * @typedef {import('./durable.js').Controls} Controls
 * @typedef {import('./durable.js').Status} Status
 */

/**
 * @typedef {object} Consumer
 * @property {string} id
 * @property {string} peer
 * @property {string} dataCentre
 * @property {number} buckets
 * @property {number} running
 * @property {number} queued
 * @property {boolean} stuck
 */

/**
 * @typedef {object} Subscription
 * @property {string} name
 * @property {number} consumers
 * @property {number} lag
 * @property {number | null} oldestMs
 * @property {boolean} stalled
 * @property {number} blockedCount
 * @property {number} pendingRetries
 * @property {boolean} [reported] false if its numbers are unknown
 * @property {Consumer[]} members
 */

/** @typedef {Subscription & { label: string, ofDeadLetters: boolean }} ListedSubscription */

/** The share of the retention from which an unhandled event is highlighted. */
const NEAR_RETENTION = 0.8;

/** @type {(subscription: string, ofDeadLetters: boolean) => string} */
export const labelOf = (subscription, ofDeadLetters) => (ofDeadLetters ? `${subscription} (dead letters)` : subscription);

/**
 * Returns the subscriptions of a topic and those of its dead letters, which often have the same names.
 * @param {Status | null} status
 * @returns {ListedSubscription[]}
 */
export function allSubscriptions(status) {
  /** @type {(subscriptions: Subscription[], ofDeadLetters: boolean) => ListedSubscription[]} */
  const list = (subscriptions, ofDeadLetters) =>
    subscriptions.map((it) => ({ ...it, label: labelOf(it.name, ofDeadLetters), ofDeadLetters }));
  return status ? [...list(status.subscriptions, false), ...list(status.deadLetterSubscriptions, true)] : [];
}

/** @param {Subscription} subscription */
export function causeOfStall({ consumers, blockedCount, members }) {
  const stuck = members.filter((member) => member.stuck).length;
  const causes = [
    blockedCount && plural(blockedCount, 'blocked event'),
    stuck && plural(stuck, 'stuck consumer'),
    !consumers && 'no running consumer',
  ];
  return causes.filter(Boolean).join(', ') || 'no progress for over a minute';
}

/** @param {Subscription} subscription */
function stateOf(subscription) {
  if (subscription.reported === false) {
    return 'unknown: Kafka denies access to its group';
  }
  const { stalled, blockedCount, pendingRetries, consumers, members } = subscription;
  const notes = [
    stalled ? `stalled: ${causeOfStall(subscription)}` : blockedCount && plural(blockedCount, 'blocked event'),
    pendingRetries && `retrying ${plural(pendingRetries, 'dead letter')}`,
  ];
  // Beyond its limit of rows, a keeper only counts the consumers.
  return notes.filter(Boolean).join('; ') || (consumers && !members.length ? 'unknown' : 'ok');
}

/**
 * @param {Status} status
 * @param {Controls} controls
 */
export function subscriptionTable(status, { button }) {
  const { name: topic, maxAgeMs, autoMaxAge } = status;
  const subscriptions = allSubscriptions(status);
  /** @param {ListedSubscription} subscription */
  const row = (subscription) => {
    const { name, label, ofDeadLetters, consumers, lag, oldestMs, stalled } = subscription;
    const isAtRisk = !autoMaxAge && oldestMs !== null && Date.now() - oldestMs > NEAR_RETENTION * maxAgeMs;
    return html`<tr>
      <th scope="row"><bdi>${label}</bdi></th>
      <td class=${stalled ? 'serious' : ''}>${stateOf(subscription)}</td>
      ${cell(count(consumers), !consumers && lag > 0)} ${cell(count(lag))}
      ${cell(isAtRisk ? `${age(oldestMs)}, expires soon` : age(oldestMs), isAtRisk)}
      ${cell(
        ofDeadLetters
          ? ''
          : html`${button('Reset…', () => actions.reset(topic, name), name)}
            ${button('Delete…', () => actions.remove(topic, name), name)}`,
      )}
    </tr>`;
  };
  const rows = repeat(subscriptions, (/** @type {ListedSubscription} */ { label }) => label, row);
  return html`<div class="buttons">
      <h3>Subscriptions</h3>
      ${button('Create…', () => actions.create(topic), 'a subscription')}
    </div>
    ${
      subscriptions.length
        ? table('Subscriptions', ['Subscription', 'State'], ['Consumers', 'Lag', 'Oldest unhandled event', 'Actions'], rows)
        : html`<p>The topic has no subscriptions.</p>`
    }`;
}

/**
 * @param {Status} status
 * @param {Controls} controls
 */
export function consumerTable(status, controls) {
  const rows = allSubscriptions(status).flatMap(({ label, members }) =>
    members.map(
      ({ id, peer, dataCentre, buckets, running, queued, stuck }) =>
        html`<tr>
          <th scope="row">${controls.peer(peer)} <code>${id}</code></th>
          <td><bdi>${label}</bdi></td>
          <td><bdi>${dataCentre}</bdi></td>
          <td class=${stuck ? 'serious' : ''}>${stuck ? 'stuck: it takes no events' : 'ok'}</td>
          ${cell(count(buckets))} ${cell(count(running))} ${cell(count(queued))}
        </tr>`,
    ),
  );
  const texts = ['Consumer', 'Subscription', 'Data centre', 'State'];
  return rows.length ? html`<h3>Consumers</h3> ${table('Consumers', texts, ['Buckets (of 64)', 'Running', 'Queued'], rows)}` : '';
}
