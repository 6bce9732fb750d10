using Millrace.Integration.Migrations;

namespace Millrace.Integration.Upgrade.Recorded;

/// <summary>A database server that is recorded with its log, so that a source can continue at its position.</summary>
internal interface IRecordedServer : IAsyncDisposable
{
    RecordedPort Port { get; }

    Task StartEmptyAsync();

    Task StartFromAsync(Recording recording);

    /// <summary>The server cannot be used afterwards.</summary>
    Task SaveAsync(Recording recording);

    string UrlOf(string database);
}

internal interface IRelationalServer : IRecordedServer
{
    Task CreateDatabaseAsync(string name);

    TestDatabase Database(string name);
}
