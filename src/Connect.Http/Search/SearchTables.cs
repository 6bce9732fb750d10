using System.Globalization;
using System.Text.Json.Nodes;
using Millrace.Connect.Sinks;
using Millrace.Connect.Sinks.Tasks;
using Millrace.Pipelines.Products;
using Millrace.Pipelines.Sinks;
using Millrace.Schemas.Tables;

namespace Millrace.Connect.Http.Search;

/// <summary>
/// A pipeline's indices. A table's first index has the table's name, so templates and an index that the user has
/// prepared apply. With index.managed, a later copy fills a successor, and the name becomes its alias. Without it,
/// behind the user's own alias, or with kept columns, a copy overwrites the documents and then deletes the older ones.
/// </summary>
internal sealed class SearchTables(SearchSettings settings, SearchClient client, SinkContext context) : ISinkTables
{
    private const string Infix = "-millrace-";
    private readonly bool _isManaged = settings.Config[SearchProperties.Managed];

    public TargetLimits Limits => SearchScheme.Declared;

    public bool HasNamesInRows => true;

    public Task<bool> LoadsInPartsAsync(SinkTable table, CancellationToken cancellation) =>
        Task.FromResult(_isManaged && !settings.Merges && settings.HasKeys(table.Topic));

    public async Task<ITableLoad> BeginLoadAsync(SinkTable table, LoadOrder order, CancellationToken cancellation)
    {
        var name = settings.IndexOf(table.Topic);
        var present = _isManaged ? await IndexDefinition.ReadAsync(client, name, cancellation) : [];
        await RemoveSuccessorsAsync(name, order.Version, cancellation);
        var replaced = present is [var only] && IsOwn(name, only) && !(order.IsFirst && only.Columns is null)
            && !settings.Merges && table.RetainedColumns is [] && order.ContinuesFrom is null ? only : null;
        var index = replaced is null ? name : $"{name}{Infix}{order.Version}";
        var model = present is [] ? await FormerAsync(order, cancellation) : replaced;
        var uuid = await CreateAsync(index, model?.SuccessorFor(table) ?? [], table, cancellation);
        var mapped = table.RetainedColumns is [] ? null : present.FirstOrDefault()?.Columns;
        await MapAsync(index, table, mapped, cancellation);

        // Dead letters are written by one thread.
        var writers = Enumerable.Range(0, context.Config.ToleratesErrors ? 1 : IndexLoad.MaxRequests)
            .Select(_ => new IndexWriter(settings, client, context, index, uuid, new BulkRequest(client)));
        return new IndexLoad([.. writers], async (rows, swapping) =>
        {
            // The marks make a frozen task take back what it writes later, to either index.
            foreach (var marked in (await client.UuidsAsync(name, swapping)).Union([uuid]))
                await new DeletedIndex(client, settings.Config[SearchProperties.DeletedIndex], marked)
                    .MarkLoadAsync(table.Partition, order.Version, swapping);
            var count = await client.CountAsync(index, swapping);
            if (!(await client.UuidsAsync(index, swapping)).Contains(uuid))
                throw new SinkUnavailableException($"index {index} was deleted while it was loaded");
            if (replaced is not null)
                await MoveAliasesAsync(name, replaced.Name, name, index, swapping);
            else if (!order.KeepsRows && (count != rows || !order.IsFirst))
                await SweepAsync(index, order.Version, swapping);
            if (present is [] || replaced is not null)
                await InheritAliasesAsync(order, index, swapping);
        })
        { WritesInPlace = replaced is null };
    }

    /// <summary>A field that is mapped already may have the user's values.</summary>
    public async Task<bool> CanFillAsync(SinkTable table, SinkRecord values, CancellationToken cancellation) =>
        _isManaged && await IndexDefinition.ReadAsync(client, settings.IndexOf(table.Topic), cancellation)
            is [{ Columns: { } mapped, KeepsWholeSource: true } index]
        && IsExtension(table, mapped) && values.Row?.Schema.Fields?.Any(it => index.Maps(it.Name)) == false
        && table.Renames.All(it => index.Maps(it.Key) && !index.Maps(it.Value)
            && JsonNode.DeepEquals(mapped[it.Key], IndexDefinition.ColumnsOf(table)[it.Value]));

    public async Task<bool> TryAlterAsync(SinkTable table, Migration migration, CancellationToken cancellation)
    {
        var name = settings.IndexOf(table.Topic);
        if (!_isManaged || table.Row is null)
            return true;
        if (await IndexDefinition.ReadAsync(client, name, cancellation) is not [{ Columns: { } mapped } index]
            || !IsExtension(table, mapped))
            return false;
        if (table.Renames.Count > 0 && !await client.TryPutAsync(
            $"{Uri.EscapeDataString(name)}/_mapping", index.MappingOfRenamed(table), cancellation))
            return false;
        await MapAsync(name, table, mapped, cancellation);
        return table.Fill is not { } fill
            || await new IndexFill(settings, client, context, name).TryRunAsync(table, fill, cancellation);
    }

    public async Task<string?> UsersPartAsync(SinkTable table, bool allowsDrops, CancellationToken cancellation)
    {
        var name = settings.IndexOf(table.Topic);
        if (await IndexDefinition.ReadAsync(client, name, cancellation) is not [var index, ..])
            return null;
        var alias = index.Aliases.Select(it => it.Key).FirstOrDefault(it => it != name || !IsOwn(name, index));
        return alias is not null ? $"your alias {alias}" : index.HasAnalyzers ? "your analyzers" : null;
    }

    /// <summary>The clone is the first successor of the new name, so a later load replaces or removes it.</summary>
    public async Task<bool> TryRenameAsync(SinkTable table, SinkTable renamed, CancellationToken cancellation)
    {
        var former = settings.IndexOf(table.Topic);
        var name = settings.IndexOf(renamed.Topic);
        if (!_isManaged || await IndexDefinition.ReadAsync(client, former, cancellation) is not [var index]
            || !IsOwn(former, index) || IndexClone.IsBlocked(index))
            return false;
        var clone = $"{name}{Infix}1";
        var isCloned = await new IndexClone(client).TryCreateAsync(index, clone, cancellation);
        if (isCloned)
            await MoveAliasesAsync(former, index.Name, name, clone, cancellation);
        else
            await AbortRenameAsync(table, renamed, cancellation);
        return isCloned;
    }

    public async Task AbortRenameAsync(SinkTable table, SinkTable renamed, CancellationToken cancellation)
    {
        await RemoveSuccessorsAsync(settings.IndexOf(renamed.Topic), long.MaxValue, cancellation);
        if (await IndexDefinition.ReadAsync(client, settings.IndexOf(table.Topic), cancellation) is [var index]
            && IndexClone.IsBlocked(index))
            await new IndexClone(client).UnblockAsync(index, cancellation);
    }

    public async Task DropAsync(SinkTable table, CancellationToken cancellation)
    {
        var name = settings.IndexOf(table.Topic);
        await RemoveSuccessorsAsync(name, long.MaxValue, cancellation);
        if (await IndexDefinition.ReadAsync(client, name, cancellation) is [var index] && IsOwn(name, index))
            await DeleteAsync(index, cancellation);
    }

    /// <summary>OpenSearch indexes vectors only with a setting that an index gets at its creation.</summary>
    private static bool IsExtension(SinkTable table, JsonObject mapped)
    {
        var columns = IndexDefinition.ColumnsOf(table);
        var followed = mapped.ExceptBy(table.RetainedColumns.Concat(table.Obsolete), column => column.Key);
        return followed.All(column => JsonNode.DeepEquals(column.Value, columns[column.Key]))
            && IndexDefinition.VectorsOf(table).Keys.All(mapped.ContainsKey);
    }

    private static bool IsOwn(string name, IndexDefinition index) => index.Name == name || VersionOf(name, index) > 0;

    private static long? VersionOf(string name, IndexDefinition index) =>
        index.Name.StartsWith(name + Infix, StringComparison.Ordinal)
        && long.TryParse(index.Name[(name + Infix).Length..], CultureInfo.InvariantCulture, out var version)
            ? version : null;

    private async Task DeleteAsync(IndexDefinition index, CancellationToken cancellation) => await client.SendAsync(
        HttpMethod.Delete, Uri.EscapeDataString(index.Name), null, cancellation, SearchClient.NoIndex);

    /// <summary>Removes what interrupted loads have left.</summary>
    private async Task RemoveSuccessorsAsync(string name, long before, CancellationToken cancellation)
    {
        if (!_isManaged)
            return;
        foreach (var index in await IndexDefinition.ReadAsync(client, $"{name}{Infix}*", cancellation))
        {
            if (VersionOf(name, index) > before)
                throw new SinkUnavailableException($"a later copy has created index {index.Name}");
            if (VersionOf(name, index) > 0 && !index.Aliases.ContainsKey(name))
                await DeleteAsync(index, cancellation);
        }
    }

    private async Task<string> CreateAsync(
        string index, JsonObject definition, SinkTable table, CancellationToken cancellation)
    {
        if (_isManaged && IndexDefinition.VectorsOf(table).Count > 0)
            await client.TryCreateForVectorsAsync(index, definition, cancellation);
        return await client.EnsureAsync(index, definition, cancellation);
    }

    /// <param name="mapped">The columns that the index has already, and whose mappings therefore stay.</param>
    private async Task MapAsync(string index, SinkTable table, JsonObject? mapped, CancellationToken cancellation)
    {
        if (!_isManaged)
            return;
        if (table.Row is { } row && settings.MapsSchemas(table.Topic))
            await new IndexMapping(client, index, context) { Vectors = IndexDefinition.VectorsOf(table) }
                .MapAsync(row, cancellation);
        var columns = IndexDefinition.ColumnsOf(table);
        foreach (var (column, type) in mapped ?? [])
            columns[column] = type?.DeepClone();
        await client.SetMetaAsync(index, IndexDefinition.ColumnsMeta, columns, cancellation);
    }

    /// <summary>The request is atomic, and fails if a later copy has replaced the old index.</summary>
    /// <param name="former">The table's name for the old index, as <paramref name="name"/> is for the new one.</param>
    private async Task MoveAliasesAsync(
        string former, string old, string name, string index, CancellationToken cancellation)
    {
        if (await IndexDefinition.ReadAsync(client, former, cancellation) is not [var present] || present.Name != old)
            throw new SinkUnavailableException($"index {old} was replaced while its table was copied");
        var aliases = present.Aliases;
        if (former != name)
            aliases.Remove(former);
        aliases[name] ??= new JsonObject();
        List<object> actions = [new { remove_index = new { index = old } }];
        foreach (var (alias, add) in aliases)
        {
            add!["index"] = index;
            add["alias"] = alias;
            actions.Add(new { add });
        }
        await client.SendAsync(HttpMethod.Post, "_aliases", new { actions }, cancellation);
    }

    /// <summary>The pipeline's own index of a renamed table's former name; null if there is none.</summary>
    private async Task<IndexDefinition?> FormerAsync(LoadOrder order, CancellationToken cancellation) =>
        _isManaged && order.FormerTopic is { } topic && settings.IndexOf(topic) is var name
        && await IndexDefinition.ReadAsync(client, name, cancellation) is [var index] && IsOwn(name, index)
            ? index : null;

    /// <summary>Moves the user's aliases of a renamed table to its new index, in one atomic request.</summary>
    private async Task InheritAliasesAsync(LoadOrder order, string index, CancellationToken cancellation)
    {
        if (await FormerAsync(order, cancellation) is not { } former)
            return;
        var actions = new List<object>();
        foreach (var (alias, add) in former.Aliases.Where(it => !IsOwn(it.Key, former)))
        {
            add!["index"] = index;
            add["alias"] = alias;
            actions.Add(new { remove = new { index = former.Name, alias } });
            actions.Add(new { add });
        }
        if (actions.Count > 0)
            await client.SendAsync(HttpMethod.Post, "_aliases", new { actions }, cancellation);
    }

    private async Task SweepAsync(string index, long version, CancellationToken cancellation)
    {
        var bulk = new BulkRequest(client);
        await foreach (var hits in client.ScanAsync(index, cancellation))
            await bulk.DeleteAsync(hits.Where(hit => hit.Version < version), cancellation);
    }
}
