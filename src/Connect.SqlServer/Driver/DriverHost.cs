using System.Data;
using System.Globalization;
using System.Security.Authentication;
using System.Text.Json;
using Microsoft.Data.SqlClient;

namespace Millrace.Connect.SqlServer.Driver;

/// <summary>
/// The child process of a <see cref="DriverProcess"/>: one connection of Microsoft's driver, with ICU.
/// </summary>
public static class DriverHost
{
    /// <summary>The program's only argument in that process.</summary>
    public const string Command = "--sqlserver-driver";

    public static int Run() => RunAsync().GetAwaiter().GetResult();

    private static async Task<int> RunAsync()
    {
        // The environment has overridden the program's switch for the runtime, but the driver reads the switch itself.
        CultureInfo.DefaultThreadCurrentCulture = CultureInfo.InvariantCulture;
        AppContext.SetSwitch("System.Globalization.Invariant", false);
        using var connection = new SqlConnection();
        await using var result = new OpenResult();
        using var input = new StreamReader(Console.OpenStandardInput());
        using var output = new StreamWriter(Console.OpenStandardOutput()) { AutoFlush = true };
        while (input.ReadLine() is { } line)
        {
            var request = JsonSerializer.Deserialize(line, DriverJson.Default.DriverRequest)!;
            var response = await RespondAsync(connection, result, request);
            output.WriteLine(JsonSerializer.Serialize(response, DriverJson.Default.DriverResponse));
        }
        return 0;
    }

    private static async Task<DriverResponse> RespondAsync(
        SqlConnection connection, OpenResult result, DriverRequest request)
    {
        try
        {
            if (request is { IsPaged: true, Sql: null })
                return await result.NextAsync();
            await result.DisposeAsync();
            if (request.ConnectionString is { } settings)
            {
                connection.ConnectionString = settings;
                await connection.OpenAsync();
            }
            if (request.Table is { } table)
                await CopyAsync(connection, table, request.Rows!);
            if (request.Sql is not { } sql)
                return new DriverResponse();
            await result.OpenAsync(new SqlCommand(sql, connection));
            return request.IsPaged ? await result.NextAsync() : await result.AllAsync();
        }
        catch (Exception e) when (e is SqlException or InvalidOperationException or ArgumentException)
        {
            // Only the inner exception says why a certificate was refused.
            var error = e.InnerException is AuthenticationException tls ? $"{e.Message} {tls.Message}" : e.Message;
            return new DriverResponse(null, error, (e as SqlException)?.Number ?? 0,
                IsLost: e is not ArgumentException && connection.State != ConnectionState.Open);
        }
    }

    private static async Task CopyAsync(SqlConnection connection, string table, List<string?[]> rows)
    {
        using var data = new DataTable();
        foreach (var _ in rows[0])
            data.Columns.Add();
        foreach (var row in rows)
            data.Rows.Add([.. row]);
        using var copy = new SqlBulkCopy(connection) { DestinationTableName = table, BulkCopyTimeout = 0 };
        await copy.WriteToServerAsync(data);
    }

    /// <summary>The result that is being read.</summary>
    private sealed class OpenResult : IAsyncDisposable
    {
        private SqlCommand? _command;
        private SqlDataReader? _reader;

        public async Task OpenAsync(SqlCommand command)
        {
            _command = command;
            _reader = await command.ExecuteReaderAsync();
        }

        public async Task<DriverResponse> NextAsync()
        {
            var page = ResultText.Page(_reader ?? throw new InvalidOperationException("no result is open"));
            if (!page.HasMore)
                await AllAsync();
            return page;
        }

        /// <summary>Reads all remaining results, and so also meets the errors of later statements.</summary>
        public async Task<DriverResponse> AllAsync()
        {
            var rows = new List<string?[]>();
            do
            {
                while (await _reader!.ReadAsync())
                    rows.Add(ResultText.Row(_reader));
            }
            while (await _reader.NextResultAsync());
            await _reader.DisposeAsync();
            _reader = null;
            return new DriverResponse(rows);
        }

        public async ValueTask DisposeAsync()
        {
            var (command, reader) = (_command, _reader);
            (_command, _reader) = (null, null);
            await using (command)
            {
                if (reader is null)
                    return;
                try
                {
                    command!.Cancel(); // Closing alone would receive the rest of the rows.
                    await reader.DisposeAsync();
                }
                catch (SqlException)
                {
                    // The result is not wanted, and the next statement meets a lost connection by itself.
                }
            }
        }
    }
}
