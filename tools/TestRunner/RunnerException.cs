namespace Millrace.TestRunner;

/// <summary>Tests cannot be selected or started. The message is for the user.</summary>
internal sealed class RunnerException(string message) : Exception(message);
