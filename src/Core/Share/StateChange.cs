namespace Millrace.Core.Share;

/// <summary>
/// The update to store after records of a share partition are acknowledged or released: the start offset at that time,
/// the number of complete records from there on, and the changed batches in ascending order.
/// </summary>
internal sealed record StateChange(long StartOffset, int DeliveryCompleteCount, IReadOnlyList<StateBatch> Batches);
