using Millrace.Shared;

namespace Millrace.Fuzz.Parsers;

/// <summary>A parser of untrusted bytes, with valid inputs to mutate.</summary>
/// <param name="Parse">Returns whether the input is accepted. It catches only the documented exception.</param>
/// <param name="MaxAllocated">The bytes that any input may allocate, beside 200 for each of its own.</param>
internal sealed record ParserTarget(byte[][] Corpus, Func<byte[], bool> Parse, long MaxAllocated)
{
    /// <summary>Parses mutated inputs and returns how many were accepted.</summary>
    public int Run(int seed, int inputs)
    {
        Assert.All(Corpus, valid => Assert.True(Parse(valid), Convert.ToHexString(valid)));
        var random = new Random(seed);
        var mutator = new Mutator(random);
        var accepted = 0;
        for (var i = 0; i < inputs; i++)
        {
            var input = mutator.Mutate(Corpus[random.Next(Corpus.Length)], Corpus[random.Next(Corpus.Length)]);
            try
            {
                var limit = MaxAllocated + (200L * input.Length);
                var isAccepted = false;
                Assert.InRange(Allocations.Of(() => isAccepted = Parse(input), limit), 0, limit);
                accepted += isAccepted ? 1 : 0;
            }
            catch (Exception failure)
            {
                Assert.Fail($"seed {seed}, input {Convert.ToHexString(input)}: {failure}");
            }
        }

        return accepted;
    }
}
