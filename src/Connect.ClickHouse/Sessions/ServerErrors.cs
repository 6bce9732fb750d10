using ClickHouse.Driver;
using Millrace.Connect.Sinks;

namespace Millrace.Connect.ClickHouse.Sessions;

internal enum ServerError
{
    Other,
    Transient,
    Denied,
    NoDatabase,
    NoTable,
    BadRow,
    LargeResult,
    UnequalArrays,

    /// <summary>The active replicas have the change, and the others get it when they return.</summary>
    InactiveReplicas,
}

/// <summary>What ClickHouse's error codes mean for a sink.</summary>
internal static class ServerErrors
{
    extension(ConnectorException failure)
    {
        public ServerError? ServerError =>
            failure.InnerException is ClickHouseServerException refusal ? KindOf(refusal) : null;
    }

    public static bool IsOfView(Exception failure) =>
        failure.GetBaseException().Message.Contains("while pushing to view", StringComparison.Ordinal);

    /// <summary>Whether a statement is accepted, and only the wait for the replicas has ended.</summary>
    public static bool IsOfWait(SinkUnavailableException failure) =>
        failure.InnerException is ClickHouseServerException { ErrorCode: 341 };

    public static bool IsOfUnknownSetting(Exception failure) =>
        failure.InnerException is ClickHouseServerException { ErrorCode: 115 };

    public static bool IsOfReservedName(ClickHouseServerException refusal) =>
        refusal.Message.Contains("reserved for persistent virtual column", StringComparison.Ordinal);

    public static ServerError KindOf(ClickHouseServerException refusal) => KindOf(refusal.ErrorCode, refusal.Message);

    public static ServerError KindOf(int code, string message) => code switch
    {
        // The driver takes the first number on a proxy's page for a code.
        _ when !message.Contains("Code: ", StringComparison.Ordinal) => ServerError.Transient,

        // Timeouts, a lack of memory, disk or threads, too many parts, cancellations, and replicas without a quorum.
        3 or 107 or 159 or 202 or 203 or 209 or 210 or 225 or 236 or (>= 241 and <= 244) or 252 or 285 or 286 or 289
            or 319 or 394 or 425 or 439 or 473 or 499 or 517 or 692 or 745 or 999 => ServerError.Transient,
        164 or 192 or 193 or 194 or 497 or 516 => ServerError.Denied,
        81 => ServerError.NoDatabase,
        60 => ServerError.NoTable,

        // UNFINISHED is a refusal only if the mutation itself has failed. Otherwise just the wait for it has ended.
        341 when message.Contains("Exception happened during", StringComparison.Ordinal) => ServerError.Other,
        341 when message.Contains("replicas are inactive right now", StringComparison.Ordinal)
            && !message.Contains("timeout", StringComparison.OrdinalIgnoreCase) => ServerError.InactiveReplicas,
        341 => ServerError.Transient,

        // Text that is no JSON object, and a violated constraint.
        117 or 469 => ServerError.BadRow,
        190 => ServerError.UnequalArrays,
        396 => ServerError.LargeResult,
        _ => ServerError.Other,
    };
}
