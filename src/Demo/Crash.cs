namespace Millrace.Demo;

/// <summary>The recovery times after one kill -9.</summary>
/// <param name="What">Which part was killed.</param>
/// <param name="Serves">The time from the kill until the process served again.</param>
/// <param name="Flows">The time from the kill until later changes had reached every service.</param>
internal sealed record Crash(string What, TimeSpan Serves, TimeSpan Flows);
