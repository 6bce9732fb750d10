using Millrace.Protocol.Messages;
using Millrace.Protocol.Wire;

namespace Millrace.Simulation.Clients;

/// <summary>A client that works against the brokers over all their lives.</summary>
internal abstract class Client(World world, string name)
{
    public string Name { get; } = name;

    protected World World { get; } = world;

    protected Random Random { get; } = new(world.Chance.Next());

    protected Router Router => field ??= new Router(World, Random);

    /// <summary>Works until the world ends. An exception fails the world.</summary>
    public async Task Run()
    {
        try
        {
            while (!World.IsEnding)
                await Work();
        }
        catch (Exception failure)
        {
            World.Fail($"{Name} failed: {failure}");
        }
    }

    /// <summary>One piece of work.</summary>
    protected abstract Task Work();

    protected Task Pause(int least, int most) => World.Time.Delay(Random.Next(least, most));

    protected void Say(string text) => World.Trace.Line($"{Name}: {text}");

    /// <summary>Returns the response; null, after a backoff, if none came.</summary>
    protected async Task<TResponse?> Call<TResponse>(ApiKey key, short version, IMessage request, Route? to = null)
        where TResponse : class, IMessage, new()
    {
        if (request is CreateTopicsRequest creation && World.Tiering is { } tiering)
            creation.Topics.ForEach(tiering.Configure);
        var route = to ?? Route.Of(request);
        var response = await Router.Find(route) is { } node ? await Ask<TResponse>(node, key, version, request) : null;
        Router.Learn(route, response, version);
        if (response is null)
            await Pause(20, 400);
        return response;
    }

    protected async Task SendOnly(ApiKey key, short version, IMessage request)
    {
        var route = Route.Of(request);
        if (await Router.Find(route) is { } node)
            await Router.To(node).Send(key, version, request, null);
        Router.Learn(route, null, version);
    }

    /// <summary>
    /// As in Kafka, a deposed leader or coordinator that does not know it yet answers reads from its old state. Such
    /// responses prove nothing, so the client drops them.
    /// </summary>
    protected async Task<TResponse?> Ask<TResponse>(int node, ApiKey key, short version, IMessage request)
        where TResponse : class, IMessage, new()
    {
        var mayBeStale = key is ApiKey.OffsetFetch or ApiKey.ConsumerGroupHeartbeat or ApiKey.ShareFetch;
        var wasDeposed = mayBeStale && World.IsDeposed(node);
        var response = new TResponse();
        var refusals = RefusalCheck.Begin(World, node, request);
        var isAnswered = await Router.To(node).Send(key, version, request, response);
        if (isAnswered)
            refusals?.End(response, version);
        return isAnswered && !wasDeposed && !(mayBeStale && World.IsDeposed(node)) ? response : null;
    }
}
