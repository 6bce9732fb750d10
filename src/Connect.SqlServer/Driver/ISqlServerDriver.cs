using System.Text.Json.Serialization;
using Millrace.Credentials.Certificates;

namespace Millrace.Connect.SqlServer.Driver;

/// <summary>One connection to SQL Server.</summary>
internal interface ISqlServerDriver : IAsyncDisposable
{
    Task<DriverResponse> SendAsync(DriverRequest request, CancellationToken cancellation);
}

/// <summary>Opens the connection, runs a batch, or bulk-copies rows of text into a table.</summary>
internal sealed record DriverRequest(
    string? ConnectionString = null, string? Sql = null, string? Table = null, List<string?[]>? Rows = null)
{
    /// <summary>
    /// Whether the result comes in pages, in the form of <see cref="ResultText"/>. Without a statement this requests
    /// the next page. Any other request abandons the result.
    /// </summary>
    public bool IsPaged { get; init; }

    /// <summary>Whether the result ends with its first page, so that the server keeps no lock for the rest.</summary>
    public bool EndsAfterPage { get; init; }

    /// <summary>
    /// Begins a transaction, which a later COMMIT or ROLLBACK ends. The driver refuses a bulk copy in a transaction
    /// that a statement has begun.
    /// </summary>
    public bool BeginsTransaction { get; init; }

    /// <summary>With a connection string: the CAs to trust in place of the system's; null for those.</summary>
    [JsonIgnore]
    public Truststore? Truststore { get; init; }
}

/// <summary>The rows of a batch, or an error.</summary>
/// <param name="Number">SQL Server's error number; the system's for a network error.</param>
/// <param name="IsLost">Whether the connection is not open after the error.</param>
internal sealed record DriverResponse(
    List<string?[]>? Rows = null, string? Error = null, int Number = 0, bool IsLost = false)
{
    /// <summary>The column names of a paged result.</summary>
    public List<string>? Columns { get; init; }

    /// <summary>Whether a further page may follow.</summary>
    public bool HasMore { get; init; }
}

[JsonSerializable(typeof(DriverRequest))]
[JsonSerializable(typeof(DriverResponse))]
internal sealed partial class DriverJson : JsonSerializerContext;
