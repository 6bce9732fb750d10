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
        await using var connection = new Connection();
        using var input = new StreamReader(Console.OpenStandardInput());
        using var output = new StreamWriter(Console.OpenStandardOutput()) { AutoFlush = true };
        while (input.ReadLine() is { } line)
        {
            var request = JsonSerializer.Deserialize(line, DriverJson.Default.DriverRequest)!;
            var response = await connection.RespondAsync(request);
            output.WriteLine(JsonSerializer.Serialize(response, DriverJson.Default.DriverResponse));
        }
        return 0;
    }

    /// <summary>The connection with its open transaction and result.</summary>
    private sealed class Connection : IAsyncDisposable
    {
        private readonly SqlConnection _connection = new();
        private readonly OpenResult _result = new();
        private SqlTransaction? _lastTransaction;

        /// <summary>A transaction loses its connection when a statement or an error ends it.</summary>
        private SqlTransaction? Transaction => _lastTransaction?.Connection is null ? null : _lastTransaction;

        public async Task<DriverResponse> RespondAsync(DriverRequest request)
        {
            try
            {
                return request is { IsPaged: true, Sql: null } ? await _result.NextAsync() : await RunAsync(request);
            }
            catch (Exception e) when (e is SqlException or InvalidOperationException or ArgumentException)
            {
                // Only the innermost exception says why a certificate was refused.
                var error = e.InnerException is AuthenticationException
                    ? $"{e.Message} {e.GetBaseException().Message}" : e.Message;
                return new DriverResponse(null, error, (e as SqlException)?.Number ?? 0,
                    IsLost: e is not ArgumentException && _connection.State != ConnectionState.Open);
            }
        }

        public async ValueTask DisposeAsync()
        {
            await _result.DisposeAsync();
            await _connection.DisposeAsync();
            _lastTransaction?.Dispose();
        }

        private async Task<DriverResponse> RunAsync(DriverRequest request)
        {
            await _result.DisposeAsync();
            if (request.ConnectionString is { } settings)
            {
                _connection.ConnectionString = settings;
                await _connection.OpenAsync();
            }
            if (request.BeginsTransaction)
                _lastTransaction = (SqlTransaction)await _connection.BeginTransactionAsync();
            if (request.Table is { } table)
                await CopyAsync(table, request.Rows!);
            if (request.Sql is not { } sql)
                return new DriverResponse();
            await _result.OpenAsync(new SqlCommand(sql, _connection, Transaction));
            var response = request.IsPaged ? await _result.NextAsync() : await _result.AllAsync();
            if (request.EndsAfterPage)
                await _result.DisposeAsync();
            return response;
        }

        private async Task CopyAsync(string table, List<string?[]> rows)
        {
            using var data = new DataTable();
            foreach (var _ in rows[0])
                data.Columns.Add();
            foreach (var row in rows)
                data.Rows.Add([.. row]);
            using var copy = new SqlBulkCopy(_connection, SqlBulkCopyOptions.Default, Transaction)
            {
                DestinationTableName = table,
                BulkCopyTimeout = 0,
            };
            await copy.WriteToServerAsync(data);
        }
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
