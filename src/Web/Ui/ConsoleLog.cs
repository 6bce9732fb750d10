using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Millrace.Base;

namespace Millrace.Web.Ui;

/// <summary>Forwards the console pipeline's warnings and errors to the server log.</summary>
internal sealed class ConsoleLog(Action<Notice> log) : ILoggerProvider, ILogger
{
    /// <summary>
    /// Returns this logger, except for data protection: its keys are ephemeral, so its warnings about storing them do
    /// not apply.
    /// </summary>
    public ILogger CreateLogger(string categoryName) =>
        categoryName.StartsWith("Microsoft.AspNetCore.DataProtection", StringComparison.Ordinal)
            ? NullLogger.Instance : this;

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Warning;

    public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception,
        Func<TState, Exception?, string> formatter)
    {
        if (IsEnabled(logLevel))
            log($"console: {formatter(state, exception)} {exception.As("exception")}");
    }

    public void Dispose()
    {
    }
}
