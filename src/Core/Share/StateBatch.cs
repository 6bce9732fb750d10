namespace Millrace.Core.Share;

/// <summary>The delivery state and delivery count of a range of consecutive records.</summary>
internal readonly record struct StateBatch(
    long FirstOffset, long LastOffset, RecordState State, short DeliveryCount)
{
    /// <summary>Whether the next batch is adjacent and has the same state and delivery count.</summary>
    public bool CanMergeWith(in StateBatch next) =>
        LastOffset + 1 == next.FirstOffset && State == next.State && DeliveryCount == next.DeliveryCount;
}
