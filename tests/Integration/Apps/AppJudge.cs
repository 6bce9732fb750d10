using System.Text.RegularExpressions;
using Millrace.Integration.Apps.Databases;
using Npgsql;

namespace Millrace.Integration.Apps;

/// <summary>Compares two databases after a cutover, with their own drivers and programs.</summary>
internal sealed partial class AppJudge(AppPair pair, AppDatabase source, AppDatabase target)
{
    private const int MaxRows = 2;

    public List<string> Faults { get; } = [];

    public int Statements { get; private set; }

    /// <summary>Whether the user has given <c>--cast</c>, which may turn zero dates into NULL.</summary>
    public bool HasCasts { get; init; }

    public Task CompareRowsAsync() => CompareRowsAsync("rows", (_, value) => value);

    public async Task CompareDefinitionsAsync()
    {
        if (pair.HasOwnSchema)
            return;
        if (!pair.IsOneProduct)
        {
            var missing = (await source.OutlineAsync(target)).Except(await target.OutlineAsync(source));
            Faults.AddRange(missing.Where(it => !AppDatabase.IsMillraces(it)).Select(it => $"the target lacks {it}"));
            return;
        }
        var wanted = await source.DumpAsync();
        var found = await target.DumpAsync();
        if (wanted.ToHashSet().SetEquals(found))
            return;
        var extra = found.Except(wanted).Except(await source.RestoredDumpAsync()).ToLookup(Title);
        var titles = found.Select(Title).ToHashSet();
        Faults.AddRange(wanted.Select(Title).Except(titles).Select(title => $"the target's dump lacks {title}"));
        foreach (var entry in extra)
        {
            var theirs = wanted.Where(it => Title(it) == entry.Key).SelectMany(it => it.Split('\n')).ToList();
            var ours = entry.SelectMany(it => it.Split('\n')).ToList();
            Faults.Add($"the dumps differ in {entry.Key}{Difference(theirs, ours) ?? ", in the order of lines"}");
        }

        static string Title(string entry) => entry.Split('\n')[0];
    }

    /// <summary>Runs the same statements on both sides, which tests defaults, counters, constraints and triggers. All
    /// are drawn first, so that none depends on a key that only the source has drawn.</summary>
    public async Task CompareEffectsAsync(Workload workload, string[] ownStatements)
    {
        var hadFaults = Faults.Count > 0;
        var drawn = new List<(AppTable Table, Statement Statement)>();
        foreach (var table in workload.Tables)
        {
            // The repeated insert violates the unique keys. An own schema may refuse a row that later statements need.
            var statements = await workload.DrawAsync(table);
            if (pair.HasOwnSchema)
                statements = statements[..1];
            drawn.AddRange(statements.Prepend(statements[0]).Select(statement => (table, statement)));
        }
        await source.Owner.CloseAsync();

        // MyISAM keeps the rows that a statement has changed before it is refused, and the target rolls them back.
        await source.MakeTransactionalAsync();
        if (pair.IsOneDialect)
        {
            foreach (var sql in ownStatements)
                Assert.Null((await CompareEffectAsync(sql, sql)).Error);
            foreach (var view in await source.Admin.LinesAsync(source.ViewsQuery))
                await CompareEffectAsync($"SELECT count(*) FROM {view}", $"SELECT count(*) FROM {view}");
        }
        foreach (var (table, statement) in drawn)
        {
            var name = pair.IsOneDialect ? table.Sql : target.Quote(table.Name);
            await CompareEffectAsync(statement(source, table.Sql), statement(target, name));
        }
        if (!hadFaults && !pair.HasOwnSchema)
            await CompareRowsAsync("rows after the same statements", Repeatable);
    }

    /// <summary>Returns null if both lists have the same lines, each equally often.</summary>
    private static string? Difference(List<string> wanted, List<string> found)
    {
        var lines = Numbered(wanted).Except(Numbered(found)).Take(MaxRows).Select(it => $"\n  source: {it.Line}")
            .Concat(Numbered(found).Except(Numbered(wanted)).Take(MaxRows).Select(it => $"\n  target: {it.Line}"));
        return string.Concat(lines) is [_, ..] text ? text : null;

        static IEnumerable<(int Index, string Line)> Numbered(List<string> lines) =>
            lines.GroupBy(line => line).SelectMany(equal => equal.Index());
    }

    /// <summary>Products differ in their error codes, and PostgreSQL may accept more than MySQL's types do. An
    /// application's own schema may have rules that its other one lacks.</summary>
    private async Task<Effect> CompareEffectAsync(string inSource, string inTarget)
    {
        var wanted = await source.Owner.TryAsync(inSource);
        var violatesKey = wanted.Error?.SqlState == "23000" && !pair.HasOwnSchema;
        if (wanted.Error is not null && !pair.IsOneDialect && !violatesKey)
            return wanted;
        var found = await target.Owner.TryAsync(inTarget);
        Statements++;
        var breaksOwnRule = pair.HasOwnSchema && found.Error?.SqlState
            is PostgresErrorCodes.NotNullViolation or PostgresErrorCodes.ForeignKeyViolation;
        var areBothRefused = wanted.Error is not null && found.Error is not null;
        if (!breaksOwnRule && $"{wanted}" != $"{found}" && (pair.IsOneProduct || !areBothRefused))
        {
            Faults.Add($"another effect of {inTarget}\n  source: {wanted} {wanted.Error?.Message}"
                + $"\n  target: {found} {found.Error?.Message}");
        }
        return wanted;
    }

    private async Task CompareRowsAsync(string subject, Func<AppColumn, string?, string?> mask)
    {
        var copies = (await target.TablesAsync()).ToDictionary(table => table.Name);
        foreach (var table in await source.TablesAsync())
        {
            if (!copies.Remove(table.Name, out var copy))
                Faults.Add($"the target lacks the table {table.Name}");
            else if (Difference(await LinesAsync(source, table), await LinesAsync(target, copy)) is { } difference)
                Faults.Add($"other {subject} in {table.Name}{difference}");

            async Task<List<string>> LinesAsync(AppDatabase database, AppTable read)
            {
                var effect = await database.RowsAsync(read, table.Columns);
                return effect.Error is { } error
                    ? [$"{database.Name}: {error.Message}"]
                    : [.. effect.Rows.Select(row => string.Join(" | ", table.Columns.Zip(row, Cell)))];
            }
        }
        if (!pair.HasOwnSchema)
            Faults.AddRange(copies.Keys.Select(name => $"only the target has the table {name}"));

        string Cell(AppColumn column, string? value) =>
            mask(column, pair.IsOneDialect || value is null ? value : Shared(column, value)) is { } text
                ? $"{column.Name}={text}"
                : column.Name;
    }

    /// <summary>The form that MySQL's and PostgreSQL's texts of one value share.</summary>
    private string? Shared(AppColumn column, string value) => column.Kind switch
    {
        ValueKind.Flag or ValueKind.Whole or ValueKind.Bits => value.Replace('t', '1').Replace('f', '0').TrimStart('0'),
        ValueKind.Date or ValueKind.Timestamp when HasCasts && value is ['0', '0', '0', '0', ..] => null,
        ValueKind.Fraction or ValueKind.Timestamp or ValueKind.Time => Padding().Replace(value, ""),
        ValueKind.Text when pair.HasOwnSchema => Guid.TryParse(value, out var id) ? $"{id}" : value.TrimEnd(' '),
        _ => value,
    };

    /// <summary>Hides what depends on the clock or on chance. Products differ in the ids that a refused row uses up.
    /// </summary>
    private string? Repeatable(AppColumn column, string? value)
    {
        var isArbitrary = column.IsVolatile || (column.IsCounted && !pair.IsOneProduct);
        return isArbitrary || value is null ? null : ClockOrChance().Replace(value, "*");
    }

    [GeneratedRegex(@"(\.0+|(?<=\.\d+)0+)?(\+00)?$")]
    private static partial Regex Padding();

    /// <summary>Times and UUIDs that <see cref="ValueGenerator"/> does not draw.</summary>
    [GeneratedRegex(@"20[2-9]\d-\d\d-\d\d([ T][\d:.]+)?|\b(?!" + ValueGenerator.UuidPrefix + @")\w{8}(-\w{4}){4}\w{8}")]
    private static partial Regex ClockOrChance();
}
