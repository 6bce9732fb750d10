using System.Globalization;
using Millrace.Streams.Inputs;
using Millrace.Streams.Values;

namespace Millrace.Streams.Sources;

/// <summary>
/// Fails a view before the broker refuses its record, which would end the transaction of all views. Its calls block.
/// </summary>
internal sealed class RecordLimit(SourceServices services, string topic)
{
    /// <summary>The most that a batch of one record has beside its key and value.</summary>
    private const int BatchOverheadBytes = 80;

    /// <summary>Smaller records rely on the limit as it was last read, because hardly any topic refuses them.</summary>
    private const int LargeBytes = 1024;

    private static readonly TimeSpan MaxAge = TimeSpan.FromSeconds(2);
    private static readonly string[] Settings = ["max.message.bytes", "segment.bytes"];

    private long? _maxBatchBytes;
    private long _readAt;

    public static SqlException Refusal(string message) => new(SqlState.IoError, message)
    {
        Hint = "Change the topic's settings, and then PAUSE and RESUME the view.",
    };

    public void RequireFit(int recordBytes, CancellationToken cancellation)
    {
        var time = services.Host.Time;
        if (_maxBatchBytes is null || (recordBytes >= LargeBytes && time.GetElapsedTime(_readAt) > MaxAge))
        {
            _maxBatchBytes = services.Server.SettingsAsync([topic], Settings, cancellation).GetAwaiter().GetResult()
                .Select(text => long.Parse(text, CultureInfo.InvariantCulture)).Append(long.MaxValue).Min();
            _readAt = time.GetTimestamp();
        }
        if (recordBytes > _maxBatchBytes - BatchOverheadBytes)
            throw Refusal($"a record of {recordBytes} bytes is too large for topic {topic}, whose max.message.bytes "
                + $"or segment.bytes is {_maxBatchBytes}");
    }
}
