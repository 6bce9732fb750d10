using Millrace.Connect.Config;

namespace Millrace.Connect.Mongo;

/// <summary>The properties of MongoDB's and Debezium's sinks that this one does not implement.</summary>
internal static class MongoOriginals
{
    private const string Sink = "com.mongodb.kafka.connect.sink.";
    private const string Naming = "io.debezium.sink.naming.";

    public static OriginalProperties All { get; } = OriginalProperties.None
        .Harmless("errors.retry.* decides about retries", "max.num.retries", "retries.defer.timeout")
        .Harmless("batch.size applies", "max.batch.size=0")
        .Harmless("the changes of a document are always in order", "bulk.write.ordered=true")
        .Harmless("errors.tolerance decides", "mongo.errors.tolerance", "mongo.errors.log.enable")
        .Harmless("writes are not throttled", "rate.limiting.timeout=0", "rate.limiting.every.n=0")
        .Harmless("no version of the server's API is declared",
            "server.api.version", "server.api.deprecation.errors=false", "server.api.strict=false")
        .Unsupported("name the collection with collection or a routing transform",
            $"namespace.mapper={Sink}namespace.mapping.DefaultNamespaceMapper",
            $"collection.naming.strategy={Naming}DefaultCollectionNamingStrategy",
            $"table.naming.strategy={Naming}DefaultCollectionNamingStrategy")
        .Harmless("it is for another namespace.mapper", "namespace.mapper.error.if.invalid=false",
            "namespace.mapper.key.database.field", "namespace.mapper.key.collection.field",
            "namespace.mapper.value.database.field", "namespace.mapper.value.collection.field")
        .Unsupported("a document is deleted by its _id",
            $"delete.writemodel.strategy={MongoProperties.Models}DeleteOneDefaultStrategy")
        .Unsupported("change the fields with a transform, such as ReplaceField",
            $"post.processor.chain={Sink}processor.DocumentIdAdder", "post.processor.chain", "field.value.transformer",
            "key.projection.type=none", "value.projection.type=none", "field.renamer.mapping=[]",
            "field.renamer.mapping", "field.renamer.regexp=[]", "field.renamer.regexp", "field.include.list",
            "field.exclude.list", $"column.naming.strategy={Naming}DefaultColumnNamingStrategy")
        .Harmless("it is for a post processor that is not used",
            "key.projection.list", "value.projection.list", "field.value.transformer.fields")
        .Harmless("it is for another document.id.strategy", "document.id.strategy.uuid.format=string",
            "document.id.strategy.partial.key.projection.type", "document.id.strategy.partial.key.projection.list",
            "document.id.strategy.partial.value.projection.type", "document.id.strategy.partial.value.projection.list")
        .Unsupported("null is stored as null", $"{MongoProperties.Handler}.remove.null.values=false")
        .Harmless("only ISO 8601 is converted, and other text is refused",
            "timeseries.timefield.auto.convert.date.format", "timeseries.timefield.auto.convert.locale.language.tag")
        .Unsupported("fields are not encrypted by the client", "csfle.enabled=false", "csfle.local.master.key")
        .Harmless("it needs csfle.enabled",
            "csfle.key.vault.namespace", "csfle.schema.map", "csfle.bypass.query.analysis=true");
}
