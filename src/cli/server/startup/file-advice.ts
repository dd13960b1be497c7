/** Suggests a fix for a full disk or a permission error, as an extra log field. */
export function fileAdvice(error: string, dataDir: string): { readonly 'what-to-do'?: string } {
  if (/no space left|quota exceeded/i.test(error))
    return { 'what-to-do': `free up space on the disk of ${dataDir}, and restart: no acknowledged write is lost` };
  if (/permission denied|not permitted/i.test(error))
    return {
      'what-to-do': `make the server's user the owner of all files in ${dataDir}; see docs/how-to/recovery.md`,
    };
  return {};
}
