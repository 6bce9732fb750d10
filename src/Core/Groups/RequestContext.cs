namespace Millrace.Core.Groups;

/// <summary>The API version of a request and the client that sent it.</summary>
internal readonly record struct RequestContext(short ApiVersion, string ClientId, string ClientHost);
