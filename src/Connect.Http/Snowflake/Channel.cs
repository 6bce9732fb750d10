using System.Diagnostics;
using System.Globalization;
using System.Text.Json.Nodes;
using Millrace.Base;
using Millrace.Connect.Sinks;
using Millrace.Schemas.Json;

namespace Millrace.Connect.Http.Snowflake;

/// <summary>
/// The rows of one partition for one table. The offset token is the version of the last record and, after a space,
/// its topic's origin. Snowflake commits it with the rows.
/// </summary>
internal sealed class Channel(string table, string name, string topic, SinkContext context)
{
    /// <summary>The limit of the rows in one request.</summary>
    public const int MaxBytes = 4_000_000;
    public static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200);

    /// <summary>The rows that are not sent yet, as NDJSON.</summary>
    private readonly List<byte> _unsent = [];
    private long _firstUnsent;
    private string _continuation = "";
    private long _movedAt;
    private long _errors;

    public string Table => table;

    public string Name => name;

    /// <summary>The token of the last row that was taken for sending, or that was committed at the opening.</summary>
    public long Last { get; private set; } = -1;

    public long Committed { get; private set; } = -1;

    public static void RequireSize(JsonOutput row)
    {
        if (row.Length > MaxBytes)
            throw new FormatException($"the row has {row.Length} bytes as JSON, and the limit is {MaxBytes}");
    }

    /// <summary>The version of a channel's token; null if it has no token, or one with an origin.</summary>
    public static long? VersionWithoutOrigin(JsonNode? status) =>
        status?["last_committed_offset_token"] is { } token && !$"{token}".Contains(' ') ? Number(token) : null;

    /// <param name="response">The response to Open Channel.</param>
    /// <param name="first">The first token that the task has for the channel.</param>
    public void Opened(JsonObject response, long first)
    {
        var status = response["channel_status"];
        (_continuation, _errors) = ($"{response["next_continuation_token"]}", ErrorsOf(status));
        var token = status?["last_committed_offset_token"];
        context.Origins?.RequireForVersions(topic, $"{token}".Split(' ', 2).ElementAtOrDefault(1), $"table {table}");
        Last = Committed = Number(token) ?? -1;

        // The consumer group has not passed this error, so the task that caused it may not have seen it.
        if (_errors > 0 && Number(status?["last_error_offset_upper_bound"]) >= first)
            ReportErrors(status, first);
    }

    /// <param name="status">The channel's entry in Bulk Get Channel Status; null if there is none.</param>
    public void Update(JsonNode? status)
    {
        if ($"{status?["channel_status_code"]}" is var code and not ("ACTIVE" or "SUCCESS"))
            throw new SinkUnavailableException($"channel {name} must be opened again: its status is '{code}'");
        if (ErrorsOf(status) > _errors)
            ReportErrors(status, Committed + 1);
        var committed = Number(status!["last_committed_offset_token"]) ?? -1;
        if (committed != Committed)
            _movedAt = Stopwatch.GetTimestamp();
        (_errors, Committed) = (ErrorsOf(status), committed);
    }

    public async ValueTask AddAsync(SnowflakeApi api, JsonOutput row, long token, CancellationToken cancellation)
    {
        if (_unsent.Count + row.Length > MaxBytes)
            await SendAsync(api, cancellation);
        if (_unsent.Count == 0)
            _firstUnsent = token;
        _unsent.AddRange(row.Written);
        Last = token;
    }

    public async Task SendAsync(SnowflakeApi api, CancellationToken cancellation)
    {
        if (_unsent.Count == 0)
            return;
        _continuation = await api.AppendAsync(
            table, name, _continuation, (TokenOf(_firstUnsent), TokenOf(Last)), [.. _unsent], cancellation);
        _unsent.Clear();
        _unsent.TrimExcess();
    }

    /// <summary>Ends the wait for a token that stands still. A finding outlasts the retry, which looks healthy.
    /// </summary>
    /// <param name="since">When the wait began, as a timestamp of <see cref="Stopwatch"/>.</param>
    public void RequireProgress(long since)
    {
        var timeoutMs = context.Config[SnowflakeProperties.CommitTimeoutMs];
        if (Stopwatch.GetElapsedTime(Math.Max(since, _movedAt)).TotalMilliseconds < timeoutMs)
            return;
        var problem = $"Snowflake has not committed the rows of channel {name} for table {table}: its committed token "
            + $"has not moved for {timeoutMs} ms, so they are sent again";
        context.Found?.Invoke(new Finding("token_stuck", problem,
            "see SHOW CHANNELS. If the table does get the rows, pause the connector, since each retry repeats them")
        { Severity = Severity.Hint });
        throw new SinkUnavailableException(problem);
    }

    private static long? Number(JsonNode? node) =>
        long.TryParse(node?.ToString().Split(' ')[0], CultureInfo.InvariantCulture, out var number) ? number : null;

    private static long ErrorsOf(JsonNode? status) =>
        Number(status?["rows_errors"] ?? status?["rows_error_count"]) ?? 0;

    private string TokenOf(long version) =>
        context.Origins is { } origins ? $"{version} {origins.Of(topic)}" : $"{version}";

    /// <summary>Snowflake leaves out a row that it refuses, and does not say which one it was.</summary>
    private void ReportErrors(JsonNode? status, long from)
    {
        const long Offset = (1L << SinkRecord.OffsetBits) - 1;
        var problem = $"Snowflake refused rows of channel {name} for table {table}, between offsets {from & Offset} "
            + $"and {Number(status?["last_error_offset_upper_bound"]) & Offset}: {status?["last_error_message"]}";
        var kept = $"ERROR_TABLE({SnowflakeSettings.Quote(table)}), if the table has ERROR_LOGGING";
        if (context.Config[SinkProperties.Tolerance] != "all")
            throw new ConnectorException(problem, $"load the missing rows from {kept}, or else from the topic; then "
                + "restart the connector once with errors.tolerance=all");
        context.Log.Error($"{problem.As("problem")}. They are no dead letters, but are in {kept.As("errors")}");
    }
}
