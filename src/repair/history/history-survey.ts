/** A survey that also asks each peer whether its history contains this member's. */
import type { MemberId } from '../../base/ids.js';
import { fieldOf, jsonText } from '../../base/text/json.js';
import type { Member } from '../../cluster/member.js';
import { type SurveyDeps, type SurveyResult, surveyPeer } from '../../member/peers/survey.js';
import { fanOut } from '../../member/ports/peers.js';
import { type HistoryMark, type HistoryMatch, historyMatches } from '../damage/history.js';

/** A request header with a `HistoryMark` in JSON. The report then says whether the member has that history. */
export const historyHeader = 'x-quorate-history';

export interface HistoryResult extends SurveyResult {
  readonly history?: HistoryMatch | undefined;
}

export type HistorySurvey = ReadonlyMap<MemberId, HistoryResult>;

interface HistorySurveyDeps extends Omit<SurveyDeps, 'headers'> {
  readonly mark: HistoryMark;
}

export function surveyHistories(
  deps: HistorySurveyDeps,
  members: readonly Member[],
  done: (survey: HistorySurvey) => void,
): void {
  const others = members.map(({ id }) => id).filter((id) => id !== deps.own.memberId);
  fanOut<MemberId, HistoryResult>(others, (id, onResult) => surveyHistory(deps, id, onResult), done);
}

export function surveyHistory(deps: HistorySurveyDeps, id: MemberId, done: (result: HistoryResult) => void): void {
  surveyPeer({ ...deps, headers: { [historyHeader]: jsonText(deps.mark) } }, id, (result, report) =>
    done({ ...result, history: historyMatches.find((each) => each === fieldOf(report, 'history')) }),
  );
}
