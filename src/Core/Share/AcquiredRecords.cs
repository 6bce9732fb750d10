namespace Millrace.Core.Share;

/// <summary>A range of records that a member acquired, with their delivery count including this delivery.</summary>
internal readonly record struct AcquiredRecords(long FirstOffset, long LastOffset, short DeliveryCount)
{
    public long Count => LastOffset - FirstOffset + 1;
}
