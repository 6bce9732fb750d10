using System.Globalization;
using System.Text.RegularExpressions;
using Millrace.Integration.Pipelines;
using Millrace.Shared;

namespace Millrace.Integration.Apps.Databases;

/// <summary>A script's error, and the part of the script that has not taken effect.</summary>
internal sealed record ScriptFailure(string Message, string Remainder);

/// <summary>One side of a move: a database whose owner has the same name, and is no superuser.</summary>
internal abstract partial class AppDatabase(string product, int port, string name) : IAsyncDisposable
{
    public string Product => product;

    public int Port => port;

    public string Name => name;

    public string Url => $"{product}://{name}:{PipelineCommands.Password}@127.0.0.1:{port}/{name}";

    /// <summary>The application's session.</summary>
    public abstract Session Owner { get; }

    /// <summary>The judge's session, which sees all rows whatever the policies and settings are.</summary>
    public abstract Session Admin { get; }

    /// <summary>Returns the quoted name of each view.</summary>
    public abstract string ViewsQuery { get; }

    /// <summary>Returns the fields that <see cref="ColumnOf"/> reads, after the table's plain and quoted name.
    /// </summary>
    protected abstract string ColumnsQuery { get; }

    /// <summary>Returns table, columns, parent and the parent's columns of each foreign key.</summary>
    protected abstract string ReferencesQuery { get; }

    public static bool IsMillraces(string text) => text.Contains("millrace", StringComparison.Ordinal);

    public abstract string Quote(string identifier);

    /// <summary>Writes a value that has the form of <see cref="RowsAsync"/>.</summary>
    public abstract string Literal(AppColumn column, string? value);

    /// <summary>Runs a script as the owner with the product's own client; null if it succeeds.</summary>
    public abstract Task<ScriptFailure?> TryScriptAsync(string script);

    public abstract Task EmptyAsync(IEnumerable<AppTable> tables);

    /// <summary>Gives every table an engine with transactions, as a pipeline does in its target.</summary>
    public virtual Task MakeTransactionalAsync() => Task.CompletedTask;

    /// <summary>The statements of the product's dump program, without this side's name and Millrace's objects.
    /// </summary>
    public abstract Task<List<string>> DumpAsync();

    /// <summary>The dump of a restored dump, in which the product may spell an expression differently.</summary>
    public virtual Task<List<string>> RestoredDumpAsync() => DumpAsync();

    /// <summary>The parts of the definitions that another product can have too, in a form that both share.</summary>
    public abstract Task<List<string>> OutlineAsync(AppDatabase other);

    public async Task<List<AppTable>> TablesAsync()
    {
        var references = (await Admin.QueryAsync(ReferencesQuery)).ToLookup(
            row => row[0], row => new Reference($"{row[1]}".Split(','), $"{row[2]}", $"{row[3]}".Split(',')));
        return
        [
            .. (await Admin.QueryAsync(ColumnsQuery))
                .GroupBy(row => (Name: $"{row[0]}", Sql: $"{row[1]}"), row => ColumnOf(row[2..]))
                .Where(table => !IsMillraces(table.Key.Name))
                .Select(it => new AppTable(it.Key.Name, it.Key.Sql, [.. it], [.. references[it.Key.Name]])),
        ];
    }

    /// <summary>Reads columns as text, with bytes as <c>\x</c> and hexadecimal digits.</summary>
    public Task<Effect> RowsAsync(AppTable table, IEnumerable<AppColumn> columns) =>
        Admin.TryAsync($"SELECT {string.Join(", ", columns.Select(TextOf))} FROM {table.Sql}");

    public async ValueTask DisposeAsync()
    {
        await Owner.DisposeAsync();
        await Admin.DisposeAsync();
    }

    /// <summary>Returns null, or the errors of a client that has failed.</summary>
    protected static async Task<string?> TryClientAsync(string script, string program, string[] arguments)
    {
        await using var client = ChildProcess.Start(program, arguments);
        using var deadline = ChildProcess.Deadline();
        var output = client.Output.ReadToEndAsync(deadline.Token);
        try
        {
            await client.Input.WriteAsync(script.AsMemory(), deadline.Token);
            client.Input.Close();
        }
        catch (IOException)
        {
            // The client has stopped at an error.
        }
        await output;
        return await client.Exit(deadline.Token) == 0 ? null : client.Errors;
    }

    protected virtual string TextOf(AppColumn column) => Quote(column.Name);

    protected string WithoutName(string text) => text.Replace(name, "NAME", StringComparison.Ordinal);

    private static AppColumn ColumnOf(string?[] fields) => new($"{fields[0]}", $"{fields[1]}")
    {
        Length = fields[2] is { } length ? long.Parse(length, CultureInfo.InvariantCulture) : null,
        IsArray = fields[3] is "t" or "1",
        IsNullable = fields[4] is "t" or "1",
        HasDefault = fields[5] is "t" or "1",
        IsCounted = fields[6] is "t" or "1",
        IsGenerated = fields[7] is "t" or "1",
        IsVolatile = fields[8] is "t" or "1",
        Constants = [.. Constant().Matches($"{fields[9]}").Select(match => match.Groups["value"].Value)],
    };

    [GeneratedRegex(@"'(?<value>[^']*?)\\?'|\b(?<value>\d+)\b")]
    private static partial Regex Constant();
}
