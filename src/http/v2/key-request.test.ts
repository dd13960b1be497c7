// Proves: parameters are read as by etcd, from the body before the query, and the first wrong one decides on the error.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { text, utf8 } from '../../base/bytes.js';
import { forSeeds } from '../../base/fixtures/seeds.js';
import { isV2Error } from '../../v2/store.js';
import { readForm } from './form.js';
import { readKeyRequest } from './key-request.js';

const type = 'application/x-www-form-urlencoded';

function form(method: string, query: string, body = '', contentType = type) {
  const headers = { 'content-type': contentType };
  return readForm({ method, path: '', query, headers, host: '', secure: false }, utf8(body));
}

const value = (method: string, query: string, body = '', contentType = type) => {
  const read = form(method, query, body, contentType);
  return typeof read === 'string' ? read : read.value && text(read.value);
};

test('a form in the body counts before the query', () => {
  equal(value('PUT', 'value=1'), '1');
  equal(value('PUT', 'value=1', 'value=2'), '2');
  equal(value('PUT', 'value=1', 'value=2', `${type}; charset=utf-8`), '2');
  equal(value('PUT', 'value=1', 'value=2', 'application/json'), '1');
  equal(value('DELETE', 'value=1', 'value=2'), '1');
  equal(value('PUT', 'value=1&value=2'), '1');
});

test('values are decoded, and what cannot be is named', () => {
  equal(value('PUT', 'value=a+b%2Bc%20d'), 'a b+c d');
  equal(value('PUT', 'value=%F0%9F%98%80'), '\u{1f600}');
  equal(value('PUT', 'value=a%ffb\u00e9'), 'a\ufffdb\u00e9');
  equal(value('PUT', 'value'), '');
  equal(value('PUT', 'value=%zz'), 'invalid URL escape "%zz"');
  equal(value('PUT', 'value=1&x=%4'), 'invalid URL escape "%4"');
  equal(value('PUT', 'a;b'), 'invalid semicolon separator in query');
});

test('a body means the same as a query', () => {
  const pieces = ['value=', '&value=', '&', '&ttl=5', '=', ';', '+', '%', '%4', '%41', '%c3', '%BC', '%26', 'ü', 'x'];
  const shown = (read: ReturnType<typeof form>) =>
    typeof read === 'string' ? read : [read.value && text(read.value), read.get('ttl')];
  forSeeds(3000, (random) => {
    const input = Array.from({ length: random.below(7) }, () => random.pick(pieces)).join('');
    deepEqual(shown(form('PUT', '', `value=${input}`)), shown(form('PUT', `value=${input}`)), input);
  });
});

test('the first wrong parameter in the order of etcd decides', () => {
  const errorOf = (method: string, query: string) => {
    const read = form(method, query);
    if (typeof read === 'string') return [read];
    const request = readKeyRequest(method, '/a', read);
    return isV2Error(request) ? [request.error, request.cause] : [];
  };
  deepEqual(errorOf('PUT', 'ttl=x&recursive=x&prevIndex=x'), ['indexNotANumber', 'invalid value for "prevIndex"']);
  deepEqual(errorOf('PUT', 'ttl=x&recursive=x'), ['invalidField', 'invalid value for "recursive"']);
  deepEqual(errorOf('PUT', 'ttl=x&prevExist=x'), ['ttlNotANumber', 'invalid value for "ttl"']);
  deepEqual(errorOf('PUT', 'prevExist=x'), ['invalidField', 'invalid value for prevExist']);
  deepEqual(errorOf('PUT', 'refresh=true'), ['ttlRequiredOnRefresh', 'No TTL value set']);
  deepEqual(errorOf('DELETE', 'wait=true'), ['invalidField', '"wait" can only be used with GET requests']);
  deepEqual(errorOf('PUT', 'ttl=&recursive=T&prevIndex=18446744073709551615'), []);
});
