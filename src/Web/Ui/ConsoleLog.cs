using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Millrace.Protocol;

namespace Millrace.Web.Ui;

/// <summary>What the pipeline has to say goes to the program's log, a line each.</summary>
internal sealed class ConsoleLog(Action<Notice> log) : ILoggerProvider, ILogger
{
    /// <summary>Keys live as long as the process, and so need no protection on disk.</summary>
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
