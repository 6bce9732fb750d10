namespace Millrace.Core.Share;

/// <summary>How much one fetch may acquire.</summary>
/// <param name="MaxRecords">The total number of records; rounded up to a whole batch unless strict.</param>
/// <param name="BatchSize">The number of records after which the response starts a new acquired range.</param>
/// <param name="IsStrict">ShareAcquireMode 1: the record limit is never exceeded (KIP-1206).</param>
internal readonly record struct FetchLimits(long MaxRecords, long BatchSize, bool IsStrict = false);
