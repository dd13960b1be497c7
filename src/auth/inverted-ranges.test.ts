// Proves: ranges that end before they start are permitted and rejected as in etcd.
import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import { utf8 } from '../base/bytes.js';
import { keyRangeOf } from './key-range.js';
import { KeyRanges } from './key-ranges.js';

/** Random permissions, and what etcd's own `pkg/adt` says of a range. An asterisk means an open end. */
const decisions = `
  cf-ah in c-d,f-fh,c-gf,a-,ca-ef,d-,g-,ea-: yes
  h-eg in ac-d,ag-d,de-g: no
  dh-c in bh-f,e-,c-fa,e-eh,a-gh,a-e,c-f,b-da: yes
  c-c in h-*,hf-,aa-*,dc-*,ag-,d-eh,e-ge: yes
  ah-ah in eb-g,b-e,g-hb,bh-fg,b-ca,ca-*,d-e: no
  c-bh in f-,fd-,c-e,h-*,d-gc: yes
  he-ag in fb-,g-gg,ga-,c-gd,f-: no
  g-b in fh-g,f-gh,d-eh: yes
  fh-ah in b-gf,c-db,aa-,cc-e: yes
  ga-ga in d-db,c-,ec-: no
  c-bf in dd-,d-ee,be-c,gd-: no
  h-f in gc-,ee-,d-,aa-d,ca-fe,ca-ed,cf-e: no
  b-a in ae-gf,fe-h,g-,a-,h-,ba-hc,e-hh,c-cc: yes
  cf-a in c-h,e-ex,cg-gd,aa-,g-gg,d-: yes
  hd-g in a-bg,b-,fb-ge,hc-,ge-hd,bb-: no
  ef-cc in g-,f-,dh-e,hd-,e-f,gb-ge,aa-d,gc-gd,bd-d: no
  e-b in cf-hh,g-h,ff-: yes
  b-b in ac-b,ah-,d-,be-g: no
  d-ac in a-gc,fh-hc,a-cb: yes
  fc-d in cf-fg,b-fb,ge-hf: yes
  gh-f in c-fe,h-,gc-,dc-e,d-*,d-,dh-fc,eh-,b-bf: no
  fh-db in h-hf,cd-d,b-hc,bd-e,f-*: yes
  da-d in cc-eb,ha-,cg-g,a-g: yes
  b-a in b-,ch-,bd-: yes
  gb-bg in fh-,g-h,bd-*,ba-eg,d-,b-f: no
  df-bc in b-dh,bf-e,bd-ga: yes
  h-a in ca-h,e-gg,b-ec,f-gc: no
  g-bf in dg-h,c-e,bc-*: no
  fg-f in c-de,a-f,da-: no
  b-a in ac-,cg-f,a-g,fd-: no
  g-g in gc-gg,b-ca,bh-dh: no
  e-bg in bc-c,d-ha,de-f,ac-,ce-ga: yes
  d-bf in bc-f,d-h,aa-*,dh-h,ac-ag: yes
  f-ab in c-cx,fc-,h-*,hb-,b-d,bb-g,h-,h-,dd-dg: yes
  h-f in c-df,ah-h,db-ee,a-h,b-e,c-db: no
  d-b in f-,g-hh,h-: no
  ef-ch in e-g,dc-hc,ab-,bc-,e-fb,cc-eg,a-c: yes
  gd-eg in d-fe,a-ac,g-,ca-eg,be-fh,bc-d: no
  c-be in c-d,a-cd,ag-f,fa-,a-dc,eb-fb,b-e,g-h: yes
  f-a in cd-f,c-ch,g-gx: no
  hd-a in d-fh,g-hh,f-,ac-ga: no
  hd-hd in d-hc,ef-*,eg-,e-eg: yes
  g-fh in ga-*,e-f,c-dd,aa-g,b-: no
  h-dc in h-,e-h,bb-: no
  ch-c in d-hd,da-,dc-h,b-,f-: no
  ef-ce in a-b,bf-d,d-eg,h-hx,cb-h,h-,e-: yes
  g-fg in bc-*,d-,ca-fg,dd-,cf-eg,h-,g-h: yes
  f-b in ah-,bf-gf,hc-,e-,h-,eg-h,e-,dg-ha,g-gg: no
  dd-b in a-fd,bh-f,c-cf,ef-g: yes
  d-a in b-g,d-e,c-hb,fg-,ee-,hg-*,ee-,ae-hc,ac-g: yes
`;

const rangeOf = (text: string) => {
  const [key = '', end = ''] = text.split('-');
  return keyRangeOf(utf8(key), end === '*' ? Uint8Array.of(0) : utf8(end));
};

test('ranges that end before they start are checked as by etcd', () => {
  for (const line of decisions.trim().split('\n')) {
    const [, requested = '', granted = '', decision] = /^\s*(\S+) in (\S+): (\w+)$/.exec(line) ?? [];
    equal(new KeyRanges(granted.split(',').map(rangeOf)).covers(rangeOf(requested)), decision === 'yes', line);
  }
});

test('without permissions, nothing is permitted', () => {
  equal(new KeyRanges([]).covers(rangeOf('b-a')), false);
});
