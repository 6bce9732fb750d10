namespace Millrace.Protocol.Wire;

/// <summary>A response that carries the time for which the client is throttled by its quotas.</summary>
public interface IThrottled
{
    int ThrottleTimeMs { get; set; }
}
