using Millrace.Integration.Sinks.Stores;
using Millrace.Shared;
using MongoDB.Bson;
using MongoDB.Driver;

namespace Millrace.Integration.Pipelines;

/// <summary>One test's database in MongoDB, and the pipeline that follows it.</summary>
internal sealed class DocumentPipeline(MongoTarget mongo, MillraceServer server)
{
    public static readonly string[] Newest = ["--compatibility", "0.7"];

    public static int Seed => int.TryParse(Environment.GetEnvironmentVariable("MILLRACE_SEED"), out var n) ? n : 1;

    /// <summary>Of the database and of the pipeline.</summary>
    public string Name { get; } = "d" + Guid.NewGuid().ToString("N")[..8];

    public MillraceServer Server => server;

    public string Url => $"mongodb://127.0.0.1:{mongo.Port}/{Name}";

    public IMongoCollection<BsonDocument> Things =>
        mongo.Database.Client.GetDatabase(Name).GetCollection<BsonDocument>("things");

    public static async Task<DocumentPipeline> OfAsync(DocumentServers servers) => new(
        servers.Mongo ??= await StoreTarget.StartAsync(new MongoTarget()),
        servers.Server ??= await MillraceServer.Start(
            "--set", "log.cleaner.backoff.ms=200", "--set", "log.segment.delete.delay.ms=1000")); // for erasures

    public Task InsertAsync(params string[] documents) => Things.InsertManyAsync(documents.Select(BsonDocument.Parse));

    public Task UpdateAsync(string filter, string update) => Things.UpdateManyAsync(filter, update);

    public Task DeleteAsync(string filter) => Things.DeleteManyAsync(filter);

    public Task<List<BsonDocument>> FindAsync(string filter = "{}") => Things.Find(filter).ToListAsync();

    public Task<string> ReplicateAsync(string target, params string[] options) =>
        server.RunAsync(0, ["replicate", Url, target, "--name", Name, .. options]);

    public Task<string> RunAsync(int code, string verb, params string[] options) =>
        server.RunAsync(code, ["pipeline", verb, Name, .. options]);

    /// <summary>Waits until the target has every change, and compares it with the source.</summary>
    public Task VerifyAsync() => RunAsync(0, "verify");
}
