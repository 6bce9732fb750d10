namespace Millrace.Connect.Jdbc.Writing;

/// <summary>The cause of a refusal that a new copy of the table fixes. Its message has no advice.</summary>
internal sealed class TargetDriftException(string message) : Exception(message);
