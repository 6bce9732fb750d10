using Millrace.Connect.Journal;

namespace Millrace.Pipelines.Targets;

/// <summary>
/// Lets a table's first copy keep the rows that a user adds meanwhile, also through interruptions. A target that finds
/// the table empty reports a whole <see cref="Core.Watermark"/> at the view. A later attempt repeats the source's
/// deletes since that watermark. Either then deletes nothing else, because any other row is the user's.
/// </summary>
/// <param name="View">The present view's place in the journal.</param>
/// <param name="Since">The view of the table's watermark; null if its rows may be older than any attempt.</param>
/// <param name="MayHaveDeletes">False if the source has removed no row since then.</param>
internal sealed record FirstLoad(JournalPosition View, JournalPosition? Since, bool MayHaveDeletes);
