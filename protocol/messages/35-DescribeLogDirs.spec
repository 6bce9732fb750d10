# Returns the size of each partition in each data directory.
api 35 DescribeLogDirs

request 1-5 flexible 2
  Topics                     []DescribableLogDirTopic?
    Topic                    string
    Partitions               []int32

response 1-5 flexible 2
  ThrottleTimeMs             int32
  ErrorCode                  int16 3..
  Results                    []Result
    ErrorCode                int16
    LogDir                   string
    Topics                   []Topic
      Name                   string
      Partitions             []Partition
        PartitionIndex       int32
        PartitionSize        int64
        OffsetLag            int64
        IsFutureKey          bool
    TotalBytes               int64 4.. = -1
    UsableBytes              int64 4.. = -1
    IsCordoned               bool 5
