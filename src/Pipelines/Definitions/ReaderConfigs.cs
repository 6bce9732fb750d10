using Millrace.Connect;
using Millrace.Connect.Config;
using Millrace.Connect.Runtime;
using Millrace.Pipelines.Products;

namespace Millrace.Pipelines.Definitions;

/// <summary>A capture's configuration as one of its readers sees it.</summary>
internal static class ReaderConfigs
{
    /// <inheritdoc cref="For"/>
    public static async Task<ConnectorConfig> ConfigForAsync(
        this IConnectors connectors, string capture, string reader, CancellationToken cancellation) =>
        (await connectors.ConfigAsync(capture, cancellation)).For(reader, connectors.Plugins);

    /// <summary>The configuration with which a capture or a stream writes the tables' topics.</summary>
    /// <param name="writer">The capture itself, or a stream with <see cref="OwnTopics"/>.</param>
    public static async Task<ConnectorConfig> TopicsConfigAsync(
        this IConnectors connectors, string capture, string writer, CancellationToken cancellation)
    {
        var config = await connectors.ConfigForAsync(capture, writer, cancellation);
        if (writer == capture)
            return config;
        var sink = await connectors.ConfigAsync(writer, cancellation);
        return OwnTopics.Of(writer, sink.Given, config.Given)?.WriterOf(config, sink) ?? config;
    }

    /// <summary>Returns the capture's own configuration unless the reader has its own lists.</summary>
    /// <exception cref="ConnectorException">The reader cannot have its masks.</exception>
    public static ConnectorConfig For(this ConnectorConfig capture, string reader, ConnectorPlugins plugins)
    {
        if (ReaderLists.Of(capture.Given, reader) is not { } lists)
        {
            // Such a capture has values that the reader's definition may hide.
            return reader == capture.Name || !ReaderLists.ReadersIn(capture.Given).Any() ? capture
                : throw new ConnectorException($"connector {capture.Name} has no tables and masks for {reader}",
                    "delete it, and create it with replicate or CREATE SOURCE");
        }

        var scheme = plugins.SourceOf(capture);
        var obstacle = MaskObstacleOf(scheme, capture);
        if (obstacle is not null && ReaderLists.HiddenOnlyBy(capture.Given, reader).Any())
            throw new ConnectorException(
                $"a reader of connector {capture.Name} cannot have its own masks, because {obstacle}",
                $"undo that change of connector {capture.Name}");

        var selection = new TableSelection(lists);
        var own = new ReaderSelection(reader, Selects) { HidesColumns = obstacle is null };
        lists[SnapshotProperties.SignalDataCollection.Name] = ""; // A view would have that table, whatever the lists.
        return capture.For(own, lists);

        bool Selects(string table) => selection.Includes(scheme.ListedNameOf(capture, table));
    }

    /// <summary>Why no reader can hide a column that the capture has; null if one can.</summary>
    public static string? MaskObstacleOf(SourceScheme scheme, ConnectorConfig capture) =>
        !scheme.HasDefinitions || !MigrationProperties.AreProvided(capture.All)
            ? "the capture does not follow migrations, one of which could show a hidden column"
        : capture.Family("transforms.").Any() || !capture.ConverterSettings().ValueSchemas
            || capture[CaptureProperties.FieldNameAdjustmentMode] != "none"
            ? "the capture has transforms, another converter or adjusted field names"
        : null;
}
