namespace Millrace.Pipelines.Running;

/// <summary>Ends a session before it takes entries for which it lacks the lists. Another follows at once.</summary>
internal sealed class OutdatedSessionException() : IOException("the tables or masks of the capture have changed");
