using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Planning;

/// <summary>Follows definitions that use other definitions, to a depth for which one stack is too small.</summary>
internal static class Layers
{
    private const int LayersPerStack = 16;
    private const int StackBytes = 16 << 20;

    /// <param name="layer">How many definitions are around the one that the function works on.</param>
    public static T Enter<T>(int layer, Func<T> work)
    {
        if (layer > Limits.Layers)
            throw new SqlException(
                SqlState.TooComplex, $"views and functions are nested more than {Limits.Layers} levels deep");
        if ((layer + 1) % LayersPerStack != 0)
            return work();
        var task = new Task<T>(work);
        var thread = new Thread(() => task.RunSynchronously(TaskScheduler.Default), StackBytes) { IsBackground = true };
        thread.Start();
        thread.Join();
        return task.GetAwaiter().GetResult();
    }
}
